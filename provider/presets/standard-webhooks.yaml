name: standard-webhooks
title: Standard Webhooks
docs: https://www.standardwebhooks.com
payments: false
confidence: high
tested_against: github.com/standard-webhooks/standard-webhooks/libraries
sources:
  - https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/standard-webhooks.md
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]

verify:
  any:
    - hmac: sha256
      header: webhook-signature
      list: " "
      format: "v1,{base64}"
      signed: "{header:webhook-id}.{time}.{body}"
      time: {header: webhook-timestamp, unit: s, tolerance: 5m}
      encoding: whsec
    - ed25519: true
      header: webhook-signature
      list: " "
      format: "v1a,{base64}"
      signed: "{header:webhook-id}.{time}.{body}"
      time: {header: webhook-timestamp, unit: s, tolerance: 5m}
      encoding: whpk
secret:
  what: the endpoint's secret, whsec_..., or its public key, whpk_...
  where: the endpoint's settings at the sender
setup:
  - Add an endpoint at the sender.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown

sender_timeout: 15s
retries:
  for: 76h
  schedule: an example in the specification; 0, 5 s, 5 min, 30 min, 2, 5, 10, 14, 20, 24 h
  final: ["410"]
  disables: after a 410
content_types: [application/*+json]
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - Some senders use the secret as text without decoding it. They need their own preset.
  - All subscribed endpoints receive a message with the same webhook-id, so give each endpoint its own route and scope.

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: msg_2KWPBgLlAfxdpx2AI54pPJ85f4W
  body: '{"type":"invoice.paid","timestamp":"2024-01-01T00:00:00Z","data":{"id":"in_1"}}'
  key: msg_2KWPBgLlAfxdpx2AI54pPJ85f4W

probe:
  description: 'an event of the type oncegate.test'
  header:
    webhook-id: 'msg_oncegate_900000000000001'
  body: '{"type":"oncegate.test","timestamp":"2026-01-01T00:00:00Z","data":{}}'
  event_id: 'msg_oncegate_900000000000001'
