name: replicate
title: Replicate
docs: https://replicate.com/docs/topics/webhooks/verify-webhook
payments: false
confidence: high
tested_against: "npm replicate"
sources:
  - github.com/replicate/replicate-javascript lib/util.js
checked:
  date: "2026-12"
  read: [signature, key, secret]

verify:
  hmac: sha256
  header: webhook-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: whsec
secret:
  what: the account's signing secret, whsec_...
  where: GET /v1/webhooks/default/secret
setup:
  - Use the route's public URL as webhook when a prediction is created.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  prediction: {json: /id}

retries:
  for: 1m
  schedule: only for the last event of a prediction, exponential backoff
  disables: unknown
query_fields: ["*"]               # apps can set a URL in each API call
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - The body's id identifies the prediction, so all of its events share it.
  - An outage of more than a minute loses events.

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A
  body: '{"id":"ufawqhfynnddngldkgtslldrkq","status":"succeeded","input":{"prompt":"a red shoe"},"output":["https://files.example/out.png"],"error":null,"completed_at":"2026-03-04T05:06:07Z"}'
  key: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A

probe:
  description: an event with the invented type or status oncegate_test
  header:
    webhook-id: oncegate_900000000000001
  body: '{"id":"oncegate-test","status":"oncegate_test"}'
  event_id: oncegate_900000000000001
