name: resend
title: Resend
docs: https://resend.com/docs/webhooks/introduction
payments: false
confidence: high
tested_against: github.com/svix/svix-webhooks
sources:
  - https://resend.com/docs/webhooks/retries-and-replays
  - https://docs.svix.com/retries
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  hmac: sha256
  header: svix-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:svix-id}.{time}.{body}"
  time: {header: svix-timestamp, unit: s, tolerance: 5m}
  encoding: whsec
secret:
  what: the webhook's signing secret, whsec_...
  where: Dashboard > Webhooks > the webhook
setup:
  - Add the webhook and choose its events.

key:
  - {header: svix-id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  type: {json: /type}
  email: {json: /data/email_id}

sender_timeout: 15s
retries:
  for: 28h
  schedule: after 0, 5 s, 5 min, 30 min, 2, 5, 10, 10 h
  disables: after 5 days of failures
success: [2xx]
changes_on_retry:
  - svix-timestamp and svix-signature (each retry is re-signed)
response: ignored
notes:
  - data.email_id identifies the email and is shared by several events, so it is not a safe key.
  - A replay from the dashboard keeps its ID, so a message that already succeeded receives the stored response.

sample:
  method: POST
  header: {Content-Type: application/json, svix-id: msg_2rAbC3dEfGhIjKlMnOpQrStUvWx}
  body: '{"type":"email.delivered","created_at":"2024-02-22T23:41:12.126Z","data":{"email_id":"56761188-7520-42d8-8898-ff6fc54ce618","created_at":"2024-02-22T23:41:11.894Z","from":"Shop <orders@shop.example>","to":["jane@example.com"],"subject":"Your order 1001","tags":{"category":"receipt"}}}'
  key: msg_2rAbC3dEfGhIjKlMnOpQrStUvWx

probe:
  description: an event of the type oncegate.test, which Resend does not use
  header:
    svix-id: 'msg_oncegate_900000000000001'
  body: '{"type":"oncegate.test","created_at":"2026-01-01T00:00:00.000Z","data":{"email_id":"00000000-0000-0000-0000-000000000000"}}'
  event_id: 'msg_oncegate_900000000000001'
