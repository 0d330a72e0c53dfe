name: openai
title: OpenAI
docs: https://platform.openai.com/docs/guides/webhooks
payments: false
confidence: high
tested_against: github.com/openai/openai-go/v4
sources:
  - github.com/openai/openai-go webhooks/webhook_helpers.go
  - https://platform.openai.com/docs/guides/webhooks
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
checked:
  date: "2026-11"
  read: [signature, key, retries, secret]
unconfirmed:
  - whether a manual resend keeps the ID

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
  where: Platform > Settings > Webhooks; shown when it is created
setup:
  - Create an endpoint in the project and choose its events.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  object: {json: /data/id}

sender_timeout: 10s
retries:
  for: 72h
  schedule: exponential backoff
  disables: unknown
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - A redirect counts as a failure.

sample:
  method: POST
  header: {Content-Type: application/json, webhook-id: wh_685c059ae39c8190af8c71ed1022a24d}
  body: '{"id":"evt_685c059ae3a481909bdc86819b066fb6","object":"event","created_at":1750861210,"type":"response.completed","data":{"id":"resp_123"}}'
  key: wh_685c059ae39c8190af8c71ed1022a24d

probe:
  description: an event of the type oncegate.test, which OpenAI does not use
  header:
    webhook-id: 'wh_oncegate_900000000000001'
  body: '{"id":"evt_oncegate_test","object":"event","created_at":1767225600,"type":"oncegate.test","data":{"id":"oncegate_test"}}'
  event_id: 'wh_oncegate_900000000000001'
