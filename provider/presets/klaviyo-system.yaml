name: klaviyo-system
title: Klaviyo system webhooks
docs: https://developers.klaviyo.com/en/docs/working_with_system_webhooks
payments: false
confidence: medium
sources:
  - https://developers.klaviyo.com/en/docs/system-webhooks
  - https://developers.klaviyo.com/en/docs/working_with_system_webhooks
  - https://www.skills.sh/hookdeck/webhook-skills/klaviyo-webhooks
checked:
  date: "2026-12"
  read: [signature, key]
unconfirmed:
  - the format and time zone of Klaviyo-Timestamp; it is signed, but its age is not checked

verify:
  hmac: sha256
  header: Klaviyo-Signature
  signed: "{body}{header:Klaviyo-Timestamp}"
secret:
  what: the secret key that you chose, of 16 characters or more
  where: set it when the webhook is created
setup:
  - Add a webhook with the route's public URL, and choose its events.

each: /data
split_batches: true
key:
  - {json: /topic}
  - {json: /external_id}
key_signed: true
stable_retries: unknown
stable_resend: unknown

sender_timeout: 5s
retries:
  schedule: not known
  disables: unknown
content_types: [application/*+json]
success: ["200", "201", "202"]
changes_on_retry:
  - Klaviyo-Timestamp and Klaviyo-Signature
response: ignored
notes:
  - Webhook actions in flows are a separate feature and are not signed.
  - Klaviyo-Webhook-Id identifies the webhook and is shared by several events, so it is not a safe key.

sample:
  method: POST
  header:
    Content-Type: application/json
    Klaviyo-Timestamp: Wed, 04 Mar 2026 05:06:07 GMT
  body: '{"meta":{"klaviyo_webhook_id":"01JNK3V8Q2X7M5T9B4W6RZC0HD","klaviyo_account_id":"Xy7Kp2","timestamp":"2026-03-04T05:06:07+00:00"},"data":[{"external_id":"4L3cwQae2TX","topic":"event:klaviyo.opened_email","payload":{"data":{"type":"event","id":"4L3cwQae2TX","attributes":{"timestamp":1772600767}}}}]}'
  key: event:klaviyo.opened_email/4L3cwQae2TX

probe:
  description: an event with the invented type or status oncegate.test
  header:
    Klaviyo-Timestamp: Thu, 01 Jan 2026 00:00:00 GMT
  body: '{"meta":{},"data":[{"external_id":"oncegate_900000000000001","topic":"oncegate.test","payload":{}}]}'
  event_id: oncegate_900000000000001
