name: dodo
title: Dodo Payments
docs: https://docs.dodopayments.com/developer-resources/webhooks
payments: true
confidence: high
tested_against: "npm dodopayments"
sources:
  - github.com/dodopayments/dodopayments-go webhook.go
  - https://docs.dodopayments.com/developer-resources/webhooks
  - https://docs.dodopayments.com/features/webhooks
  - github.com/dodopayments/dodo-docs developer-resources/webhooks.mdx
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  hmac: sha256
  header: webhook-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: whsec
secret:
  what: the endpoint's signing secret, whsec_...
  where: Developer > Webhooks > the endpoint > Overview
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  payment: {json: /data/payment_id}

sender_timeout: 15s
retries:
  for: 28h
  schedule: 8 attempts; after 5 s, 5 min, 30 min, 2, 5, 10 and 10 h
  disables: unknown
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
  - the body may contain newer data
response: ignored
notes:
  - Test mode and live mode have separate endpoints and secrets.

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A
  body: '{"business_id":"bus_H4ekzPSlcg","type":"payment.succeeded","timestamp":"2026-03-04T05:06:07Z","data":{"payload_type":"Payment","payment_id":"pay_2IjeQm4hqU6RA4Z4kwDee","status":"succeeded","total_amount":2900,"currency":"USD","customer":{"customer_id":"cus_8VbC6JDZzPEqfBPUdpj0K","email":"buyer@example.com"},"metadata":{"order_id":"1001"}}}'
  key: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A

probe:
  description: an event with the invented type or status oncegate.test
  header:
    webhook-id: oncegate_900000000000001
  body: '{"type":"oncegate.test","timestamp":"2026-01-01T00:00:00Z","data":{}}'
  event_id: oncegate_900000000000001
