name: moyasar
title: Moyasar
docs: https://docs.moyasar.com/api/other/webhooks/webhook-reference
payments: true
confidence: medium
sources:
  - https://docs.moyasar.com/api/other/webhooks/verify-webhook
  - https://docs.moyasar.com/api/other/webhooks/webhook-reference
checked:
  date: "2026-12"
  read: [signature, key, secret]
unconfirmed:
  - the retry schedule

verify:
  token: true
  json: /secret_token
secret:
  what: the webhook's secret token, which you choose
  where: Dashboard > Settings > Webhooks
setup:
  - Add a webhook with the route's public URL, the method POST and a secret token.

key:
  - {json: /id}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay
tags:
  type: {json: /type}
  payment: {json: /data/id}

handshakes:
  - name: verification
    when: {json: /type, equals: webhook_verification}
retries:
  for: 221m
  schedule: 6 attempts; after 1, 10, 30 min, 1 and 2 h
  disables: unknown
success: [2xx]
response: ignored
notes:
  - The body contains the secret in plaintext, so do not log bodies.
  - The webhook_verification code is sent only once. Read it from the request that the app received.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"8f2c1a64-7b3e-4d90-a5c8-1e6f0b9d2a47","type":"payment_paid","created_at":"2026-03-04T05:06:07+00:00","secret_token":"@signature@","account_name":"Shop","live":true,"data":{"id":"760878ec-d1d3-5f72-9056-191683f55872","status":"paid","amount":88571,"fee":1580,"currency":"SAR","refunded":0,"description":"Order 1001","metadata":{"order_id":"1001"},"source":{"type":"creditcard","company":"mada"}}}'
  key: 8f2c1a64-7b3e-4d90-a5c8-1e6f0b9d2a47

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","type":"oncegate_test","created_at":"2026-01-01T00:00:00Z","secret_token":"@signature@","live":false,"data":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
