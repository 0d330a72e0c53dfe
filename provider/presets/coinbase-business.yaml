name: coinbase-business
title: Coinbase Business
docs: https://docs.cdp.coinbase.com/webhooks/verify-signatures
payments: true
confidence: medium
tested_against: "npm hook0-client"
sources:
  - https://docs.cdp.coinbase.com/webhooks/verify-signatures
  - https://docs.cdp.coinbase.com/data/webhooks/verify-signatures
  - https://docs.cdp.coinbase.com/webhooks/payment-acceptance/verification
  - github.com/hook0/hook0 output-worker
  - https://docs.cdp.coinbase.com/webhooks/overview (the retries, read in a copy)
checked:
  date: "2026-12-24"
  read: [signature, key, secret]
unconfirmed:
  - whether X-Event-Id stays the same on a retry
  - the retry schedule, which is stated only for onchain events on the same platform

verify:
  hmac: sha256
  header: X-Hook0-Signature
  list: ","
  format: "t={time},h={names},v1={hex}"
  signed: "{time}.{names}.{headers}.{body}"
  time: {unit: s, tolerance: 5m}
  headers: {separator: " ", item: "{value}", join: ".", covered: [content-type, x-event-id, x-event-type, x-hook0-id]}
  patterns:                         # values are joined with dots, which also occur in the event type
    "header:Content-Type": "[^.]+"
    "header:X-Event-Id": "[^.]+"
    "header:X-Hook0-Id": "[^.]+"
secret:
  what: the subscription's secret
  where: the API's response when the subscription is created; no dashboard shows it
setup:
  - Create a webhook subscription with the route's public URL through the CDP API, without custom headers.

key:
  - {first: [{header: X-Event-Id}, {header: X-Hook0-Id}]}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  type: {json: /eventType}
  checkout: {json: /id}

retries:
  schedule: up to 60 retries
  disables: unknown
success: [2xx]
changes_on_retry:
  - X-Hook0-Signature
response: ignored
notes:
  - The body's id identifies the checkout, and repeats for its refunds.
  - The v0 signature does not cover the ID, so it is not accepted.
  - If the signed headers include a custom header, an attacker who captures a delivery can shift text between headers and resend it under another ID for 5 minutes.
  - Deliveries without an ID are verified but not deduplicated.

sample:
  method: POST
  header:
    Content-Type: application/json
    X-Event-Id: b1f0c7de-62a4-4c0e-9d55-0f3a8e2b7c19
    X-Event-Type: checkout.payment.success
  body: '{"id":"69a7bd3f2331ed43dc64b101","eventType":"checkout.payment.success","status":"COMPLETED","amount":"49.00","currency":"USDC","network":"base","description":"Order 1001","metadata":{"orderId":"1001"},"settlement":{"totalAmount":"49.00","feeAmount":"0.49","netAmount":"48.51","currency":"USDC"},"createdAt":"2026-03-04T05:04:11.329Z","updatedAt":"2026-03-04T05:06:07.097Z"}'
  key: b1f0c7de-62a4-4c0e-9d55-0f3a8e2b7c19

probe:
  description: an event with the invented type or status oncegate.test
  header:
    X-Event-Id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
    X-Event-Type: oncegate.test
  body: '{"id":"oncegate-test","eventType":"oncegate.test"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
