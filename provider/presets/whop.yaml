name: whop
title: Whop
docs: https://docs.whop.com/developer/guides/webhooks
payments: true
confidence: medium
tested_against: "npm @whop/sdk"
sources:
  - github.com/whopio/whopsdk-typescript src/resources/webhooks.ts
  - https://docs.whop.com/developer/guides/webhooks
  - https://docs.whop.com/api-reference/payments/payment-authorized
checked:
  date: "2026-12-24"
  read: [signature, key, retries, statuses, secret]

verify:
  hmac: sha256
  header: webhook-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: text                  # the whole secret, including its prefix
secret:
  what: the webhook's secret, exactly as shown
  where: Dashboard > Developer > the webhook
setup:
  - Create a webhook with the route's public URL, of the API version v1.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  object: {json: /data/id}

retries:
  for: 70s
  schedule: 3 retries, after 10, 20 and 40 s
  disables: unknown
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - Use the secret exactly as shown. Unlike Whop's SDK, oncegate does not need it encoded in base64.
  - Webhooks of the older API versions use a different signature and are rejected.

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A
  body: '{"id":"msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A","api_version":"v1","type":"payment.succeeded","timestamp":"2026-03-04T05:06:07.401Z","company_id":"biz_7Hq2LmX9pRt4Vw","data":{"id":"pay_K3nB8sYd5Qz1Fc","status":"paid","total":29,"currency":"usd","user":{"id":"user_T6gJ2wMe9Ua4X"},"metadata":{"order_id":"1001"}}}'
  key: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A

probe:
  description: an event with the invented type or status oncegate.test
  header:
    webhook-id: oncegate_900000000000001
  body: '{"type":"oncegate.test","timestamp":"2026-01-01T00:00:00Z","data":{}}'
  event_id: oncegate_900000000000001
