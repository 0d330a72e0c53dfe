name: truelayer
title: TrueLayer
docs: https://docs.truelayer.com/docs/payments-v3-webhook-notifications-accordion
payments: true
confidence: high
tested_against: "npm truelayer-signing"
sources:
  - github.com/TrueLayer/truelayer-signing go/tlsigning_test.go
  - https://docs.truelayer.com/docs/webhook-notifications-payouts-api
  - https://docs.truelayer.com/docs/set-up-webhook-notifications-payments-v2
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]

params:
  key_host:
    description: webhooks.truelayer.com, or webhooks.truelayer-sandbox.com for the sandbox
    type: text
    pattern: webhooks\.truelayer(-sandbox)?\.com
    default: webhooks.truelayer.com
    example: webhooks.truelayer.com

verify:
  ecdsa: sha512
  header: Tl-Signature
  signed: "{method} {path}\n{headers}{body}"
  envelope: {kind: jws, names: tl_headers, equals: {tl_version: "2"}}
  headers: {separator: ",", item: "{name}: {value}\n", covered: X-Tl-Webhook-Timestamp}
  keys:                           # never trust the jku URL in the signature
    url: "https://{param:key_host}/.well-known/jwks"
    hosts: [webhooks.truelayer.com, webhooks.truelayer-sandbox.com]
secret:
  what: none; keys are fetched from TrueLayer
setup:
  - In the Console, under Payments > Settings, enter the route's public URL as the webhook URI.

key:
  - {json: /event_id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  payment: {json: /payment_id}

retries:
  for: 72h
  schedule: exponential backoff, with jitter
  disables: unknown
success: [2xx]
changes_on_retry:
  - X-Tl-Webhook-Timestamp and Tl-Signature
response: ignored
notes:
  - The path is signed, including any trailing slash. Proxies in front of oncegate must not rewrite it.
  - TrueLayer uses the same signing keys for all customers, so the app must check that the payment is one of its own.
  - Payments V2 uses a different signature (X-Tl-Signature), and is rejected.

sample:
  method: POST
  header:
    Content-Type: application/json
    X-Tl-Webhook-Timestamp: "2026-03-04T05:06:07Z"
  body: '{"type":"payment_executed","event_version":1,"event_id":"b8d4dda0-ff2c-4d77-a6da-4615e4bad941","payment_id":"60c0a60e-d8d7-4e5b-ac79-401b1d8a8633","executed_at":"2026-03-04T05:06:07.000Z","payment_method":{"type":"bank_transfer","scheme_id":"faster_payments_service"},"metadata":{"order_id":"1001"}}'
  key: b8d4dda0-ff2c-4d77-a6da-4615e4bad941

probe:
  description: an event with the invented type or status oncegate_test
  header:
    X-Tl-Webhook-Timestamp: "2026-01-01T00:00:00Z"
  body: '{"type":"oncegate_test","event_version":1,"event_id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
