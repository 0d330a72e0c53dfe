name: mux
title: Mux
docs: https://www.mux.com/docs/core/verify-webhook-signatures
payments: false
confidence: medium
tested_against: "npm @mux/mux-node"
sources:
  - github.com/muxinc/mux-node-sdk src/resources/webhooks/webhooks.ts
  - https://www.mux.com/docs/core/verify-webhook-signatures
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12"
  read: [signature, key, secret]
unconfirmed:
  - the retry schedule

verify:
  hmac: sha256
  header: mux-signature
  list: ","
  format: "t={time},v1={hex}"
  signed: "{time}.{body}"
  time: {unit: s, tolerance: 5m}
secret:
  what: the webhook's signing secret
  where: Dashboard > Settings > Webhooks
setup:
  - Create a webhook with the route's public URL, in each environment.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  object: {json: /object/id}

sender_timeout: 5s
retries:
  for: 24h
  schedule: with increasing delays
  disables: unknown
success: [2xx]
changes_on_retry:
  - body field attempts, and mux-signature
response: ignored
notes:
  - data.id and object.id identify the asset, so several events share them.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"type":"video.asset.ready","id":"3a56ac3d-33da-4366-855b-f592d898409d","object":{"type":"asset","id":"0201p02fGKPE7MrbC269XRD7Lp"},"created_at":"2026-03-04T05:06:07.000Z","data":{"id":"0201p02fGKPE7MrbC269XRD7Lp","status":"ready","duration":23.8},"attempts":[]}'
  retry: '{"type":"video.asset.ready","id":"3a56ac3d-33da-4366-855b-f592d898409d","object":{"type":"asset","id":"0201p02fGKPE7MrbC269XRD7Lp"},"created_at":"2026-03-04T05:06:07.000Z","data":{"id":"0201p02fGKPE7MrbC269XRD7Lp","status":"ready","duration":23.8},"attempts":[{"response_status_code":503}]}'
  key: 3a56ac3d-33da-4366-855b-f592d898409d

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"type":"oncegate.test","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","data":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
