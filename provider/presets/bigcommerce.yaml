name: bigcommerce
title: BigCommerce
docs: https://developer.bigcommerce.com/docs/integrations/webhooks
payments: false
confidence: medium
tested_against: github.com/standard-webhooks/standard-webhooks/libraries
sources: [github.com/bigcommerce/docs docs/integrations/webhooks]
checked:
  date: "2026-11"
  read: [signature, retries, statuses]
unconfirmed:
  - which hooks are signed, and how long BigCommerce waits for a response
  - whether the body's hash field covers created_at

verify:
  hmac: sha256
  header: webhook-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: text                # the app's client secret, unchanged
secret:
  what: the client secret of the app or API account that created the hook
  where: Developer Portal > the app > View Client ID; for a store's API account, shown once when it is created
setup:
  - Create the hook through the API (POST /v3/hooks).

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  scope: {json: /scope}
  object: {json: /data/id}

sender_timeout: 10s
retries:
  for: 48h
  schedule: after 60, 180, 300, 600, 900, 1800, 3600, 7200, 21600, 50400, 86400 s
  disables: after 48 h of failures, or 90 days without events
  one_event_disables: true
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored; no body and few headers are advised
notes:
  - 'Stores created before 2025 may sign nothing, so their deliveries are rejected. For such a store, set "mode: observe", use "run: turns" without a secret, or add a custom header to the hook and give the route a token scheme and a key.'
  - If fewer than 90% of deliveries succeed within two minutes, BigCommerce blocks the domain for three minutes. Let duplicates wait instead of rejecting them.

sample:
  method: POST
  header: {Content-Type: application/json, webhook-id: 0c6b5b1d-7f6e-4d8a-9b1e-3a2f1c0d9e8b}
  body: '{"scope":"store/order/created","store_id":"1025646","data":{"type":"order","id":250},"hash":"3f9ea420af83450d7ef9f78b08c8af25b2213637","created_at":1561479335,"producer":"stores/abcde"}'
  key: 0c6b5b1d-7f6e-4d8a-9b1e-3a2f1c0d9e8b

probe:
  description: an event of the scope store/oncegate/test, which BigCommerce does not use
  header:
    webhook-id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  body: '{"scope":"store/oncegate/test","store_id":"0","data":{"type":"oncegate_test","id":0},"hash":"0000000000000000000000000000000000000000","created_at":1767225600,"producer":"stores/oncegate-test"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
