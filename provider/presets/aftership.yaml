name: aftership
title: AfterShip
docs: https://www.aftership.com/docs/tracking/webhook/webhook-signature
payments: false
confidence: medium
sources:
  - https://www.aftership.com/docs/tracking/webhook/webhook-signature
  - https://www.skills.sh/hookdeck/webhook-skills/aftership-webhooks
  - https://www.aftership.com/blog/aftership-introduces-webhook
  - https://www.aftership.com/docs/tracking/webhook/webhook-overview
checked:
  date: "2026-12-24"
  read: [signature, retries, statuses, secret]
unconfirmed:
  - whether event_id stays the same on a retry

verify:
  any:
    - hmac: sha256
      header: [aftership-hmac-sha256, as-signature-hmac-sha256, am-webhook-signature]
      format: "{base64}"
    - hmac: sha256
      header: am-webhook-signature
      format: "hmac-sha256={base64}"
secret:
  what: the webhook secret
  where: Settings > Webhooks
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {json: /event_id}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  order: {json: /msg/order_id}
  tracking: {json: /msg/tracking_number}

retries:
  for: 69h
  schedule: 14 attempts, doubling from 30 s
  disables: unknown
success: [2xx]
response: ignored
notes:
  - msg.id identifies the tracking and is shared by several events, so it is not a safe key.
  - Events of Shipping and Returns without event_id are verified but not deduplicated.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event_id":"bca2a741-8613-4694-bfe0-2ceb4016ee9f","event":"tracking_update","is_tracking_first_tag":true,"msg":{"id":"ynt3v8xk2m7qp4r9wz1c601b","tracking_number":"9400110898825022579493","slug":"usps","tag":"Delivered","order_id":"order-1001"},"ts":1772600767}'
  key: bca2a741-8613-4694-bfe0-2ceb4016ee9f

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"event_id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","event":"oncegate_test","msg":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
