name: attio
title: Attio
docs: https://docs.attio.com/rest-api/guides/webhooks
payments: false
confidence: medium
sources:
  - https://trigger.dev/product/webhooks/attio
  - github.com/triggerdotdev/trigger.dev
  - https://docs.attio.com/rest-api/guides/webhooks (from secondary sources)
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  hmac: sha256
  header: [Attio-Signature, X-Attio-Signature]
secret:
  what: the webhook's secret
  where: Workspace settings > Developers > the integration > Webhooks
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {header: Idempotency-Key}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay
tags:
  type: {json: /events/0/event_type}

sender_timeout: 5s
retries:
  for: 72h
  schedule: up to 10 retries, exponential backoff
  disables: marks the webhook as degraded after the last retry
success: [2xx]
response: ignored
notes:
  - Two changes to a record can have identical bodies, so the event key comes from a header.

sample:
  method: POST
  header:
    Content-Type: application/json
    Idempotency-Key: 7f4c2b91-e8a3-4d50-96b7-1c3e5a8d0f26
  body: '{"webhook_id":"23e42eaf-323a-41da-b5bb-fd67eebda553","events":[{"event_type":"record.updated","id":{"object_id":"97052eb9-e65e-443f-a297-f2d9a4a7f795","record_id":"bf071e1f-6035-429d-b874-d83ea64ea13b"},"actor":{"type":"workspace-member"}}]}'
  key: 7f4c2b91-e8a3-4d50-96b7-1c3e5a8d0f26

probe:
  description: an event with the invented type or status oncegate.test
  header:
    Idempotency-Key: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
  body: '{"webhook_id":"oncegate-test","events":[{"event_type":"oncegate.test","id":{}}]}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
