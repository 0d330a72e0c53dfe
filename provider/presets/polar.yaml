name: polar
title: Polar
docs: https://docs.polar.sh/integrate/webhooks/delivery
payments: true
confidence: high
tested_against: "npm @polar-sh/sdk"
sources:
  - github.com/polarsource/polar server/polar/webhook/tasks.py
  - npm @polar-sh/sdk
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses]

verify:
  any:
    - hmac: sha256
      header: webhook-signature
      list: " "
      format: "v1,{base64}"
      signed: "{header:webhook-id}.{time}.{body}"
      time: {header: webhook-timestamp, unit: s, tolerance: 5m}
      encoding: text              # the whole secret, including its prefix
    - hmac: sha256
      header: webhook-signature
      list: " "
      format: "v1,{base64}"
      signed: "{header:webhook-id}.{time}.{body}"
      time: {header: webhook-timestamp, unit: s, tolerance: 5m}
      encoding: whsec             # the standard encoding; Polar's SDK accepts both since 1.0
secret:
  what: "the endpoint's secret, whole: whsec_... or polar_whs_..."
  where: Settings > Webhooks > the endpoint
setup:
  - Add an endpoint with the route's public URL, in the format Raw.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  type: {json: /type}
  object: {json: /data/id}

sender_timeout: 10s
retries:
  for: 40m
  schedule: 10 attempts, exponential backoff from 2 s
  disables: after 10 failed events in a row
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - Use the secret exactly as shown. Unlike Standard Webhooks libraries, oncegate does not need it encoded in base64.
  - "Redirects are failures: enter the final URL."

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: d3b1f6a8-2c47-4e95-8a10-6f7c9e2d4b53
  body: '{"type":"order.paid","timestamp":"2026-03-04T05:06:07Z","data":{"id":"57107b74-8400-4d80-a2fc-54c2b4239cb3","status":"paid","paid":true,"total_amount":2900,"currency":"usd","billing_reason":"purchase","customer_id":"992fae2a-2a17-4b7a-8d9e-e287cf90131b","metadata":{"order_id":"1001"}}}'
  key: d3b1f6a8-2c47-4e95-8a10-6f7c9e2d4b53

probe:
  description: an event with the invented type or status oncegate.test
  header:
    webhook-id: oncegate_900000000000001
  body: '{"type":"oncegate.test","timestamp":"2026-01-01T00:00:00Z","data":{}}'
  event_id: oncegate_900000000000001
