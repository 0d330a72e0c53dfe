name: linear
title: Linear
docs: https://linear.app/developers/webhooks
payments: false
confidence: medium
tested_against: "npm @linear/sdk"
sources:
  - github.com/linear/linear packages/sdk/src/webhooks/client.ts
  - https://linear.app/developers/webhooks (the retries from secondary sources)
checked:
  date: "2026-12-24"
  read: [signature, retries, timeout, statuses]
unconfirmed:
  - whether Linear-Delivery stays the same on a retry

verify:
  hmac: sha256
  header: Linear-Signature
secret:
  what: the webhook's signing secret
  where: Settings > API > Webhooks > the webhook
setup:
  - Create the webhook and choose its resource types.

key:
  # The type is not signed, so a copy with another type must not use up the ID.
  - {header: Linear-Event, optional: true}
  - {header: Linear-Delivery}
key_signed: false
stable_retries: unknown
stable_resend: none
on_mismatch: replay           # webhookTimestamp changes on each retry
tags:
  type: {json: /type}
  object: {json: /data/id}

sender_timeout: 5s
retries:
  for: 8h
  schedule: "1 min, 1 h, 6 h"
  disables: possibly, after the last retry
  one_event_disables: true
success: ["200"]
changes_on_retry:
  - body field webhookTimestamp, and therefore the signature
response: ignored
time_in_body: true            # Linear's SDK rejects a webhookTimestamp that is a minute old
notes:
  - webhookId identifies the webhook. Using it as the key would drop every event after the first.
  - The event ID is in a header, which is not signed.

sample:
  method: POST
  header: {Content-Type: application/json, Linear-Delivery: 234d1a4e-b617-4388-90fe-adc3633d6b72, Linear-Event: Issue}
  body: '{"action":"create","type":"Issue","data":{"id":"2174add1-f7c8-44e3-bbf3-2d60b5ea8bc9","createdAt":"2024-01-01T10:00:00Z","updatedAt":"2024-01-01T10:00:00Z","number":17,"identifier":"ENG-17","title":"The cart is empty","priority":2,"labels":[],"state":{"name":"Todo","type":"unstarted"},"team":{"key":"ENG","name":"Engineering"}},"webhookTimestamp":1676056940508,"webhookId":"000042e3-d123-4980-b49f-8e140eef9329","createdAt":"2024-01-01T10:00:00Z","organizationId":"dc844923-f9a4-40a3-825c-dea7747e57d6","url":"https://linear.app/shop/issue/ENG-17","actor":{"id":"b5ea5f1f-8adc-4f52-b4bd-ab4e84cf51ba","type":"user","name":"Jane Doe"}}'
  retry: '{"action":"create","type":"Issue","data":{"id":"2174add1-f7c8-44e3-bbf3-2d60b5ea8bc9","createdAt":"2024-01-01T10:00:00Z","updatedAt":"2024-01-01T10:00:00Z","number":17,"identifier":"ENG-17","title":"The cart is empty","priority":2,"labels":[],"state":{"name":"Todo","type":"unstarted"},"team":{"key":"ENG","name":"Engineering"}},"webhookTimestamp":1676057000508,"webhookId":"000042e3-d123-4980-b49f-8e140eef9329","createdAt":"2024-01-01T10:00:00Z","organizationId":"dc844923-f9a4-40a3-825c-dea7747e57d6","url":"https://linear.app/shop/issue/ENG-17","actor":{"id":"b5ea5f1f-8adc-4f52-b4bd-ab4e84cf51ba","type":"user","name":"Jane Doe"}}'
  key: Issue/234d1a4e-b617-4388-90fe-adc3633d6b72

probe:
  description: an event of the type OncegateTest, which Linear does not use
  header:
    Linear-Delivery: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
    Linear-Event: 'OncegateTest'
  body: '{"action":"oncegate_test","type":"OncegateTest","data":{"id":"00000000-0000-0000-0000-000000000000"},"webhookTimestamp":1767225600000,"webhookId":"00000000-0000-0000-0000-000000000000"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
