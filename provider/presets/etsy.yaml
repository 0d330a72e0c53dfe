name: etsy
title: Etsy
docs: https://developers.etsy.com/documentation/essentials/webhooks
payments: false
confidence: medium
tested_against: "github.com/standard-webhooks/standard-webhooks/libraries"
sources:
  - https://developers.etsy.com/documentation/essentials/webhooks
  - https://github.com/etsy/open-api/discussions/1509
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12"
  read: [signature, key]
unconfirmed:
  - the retry schedule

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
  where: Developer portal > the app > Webhook portal
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /event_type}

sender_timeout: 15s
retries:
  for: 28h
  schedule: 8 attempts, with increasing delays
  disables: unknown
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - The body only names a receipt; the app must fetch it.

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A
  body: '{"event_type":"order.paid","resource_url":"https://api.etsy.com/v3/application/shops/48120937/receipts/3610021001","shop_id":"48120937"}'
  key: msg_2vQ8mXr4TnK7bLw9ZcHs3YdFj1A

probe:
  description: an event with the invented type or status oncegate.test
  header:
    webhook-id: oncegate_900000000000001
  body: '{"event_type":"oncegate.test","shop_id":"0"}'
  event_id: oncegate_900000000000001
