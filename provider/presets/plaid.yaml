name: plaid
title: Plaid
docs: https://plaid.com/docs/api/webhooks/webhook-verification/
payments: false
confidence: medium
sources: [https://plaid.com/docs/api/webhooks/webhook-verification/, https://plaid.com/docs/api/webhooks/]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]
mode: observe
mode_reason: webhooks have no ID, and different events can have identical bodies, so there is no safe key
tested_against: "npm jose (the token)"

params:
  client_id: {description: the client ID of your Plaid account; use the matching API secret as the route's secret, type: text, pattern: "[0-9a-f]{24}", required: true, example: 5f8d3b0e6d0f4f3a8a5e0c9d}

verify:
  jwt: ES256
  header: Plaid-Verification
  claims: {body_sha256: request_body_sha256, max_age: 5m}
  keys:
    url: https://production.plaid.com/webhook_verification_key/get
    post: {client_id: "{param:client_id}", secret: "{secret}", key_id: "{kid}"}
    hosts: [production.plaid.com]
secret:
  what: the API secret, with which keys are fetched from Plaid
  where: Dashboard > Developers > Keys
setup:
  - Use the URL as webhook when a link token is created.

key_signed: true
stable_retries: none
stable_resend: none
tags:
  code: {json: /webhook_code}
  item: {json: /item_id}

sender_timeout: 10s
retries:
  for: 24h
  schedule: after 30 s, then 4 times longer each time
  disables: stops retrying when over 90 % failed in 24 h
query_fields: ["*"]               # apps can set a URL in each API call
success: ["200"]
changes_on_retry:
  - Plaid-Verification
response: ignored
notes:
  - For the sandbox, copy verify to the route and replace production.plaid.com with sandbox.plaid.com.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"webhook_type":"TRANSACTIONS","webhook_code":"SYNC_UPDATES_AVAILABLE","item_id":"wz666MBjYWTp2PDzzggYhM6oWWmBb","initial_update_complete":true,"historical_update_complete":false,"environment":"production"}'
  event_id: wz666MBjYWTp2PDzzggYhM6oWWmBb

probe:
  description: a webhook of the type and code ONCEGATE_TEST, which Plaid does not use
  body: '{"webhook_type":"ONCEGATE_TEST","webhook_code":"ONCEGATE_TEST","item_id":"oncegate_900000000000001","environment":"sandbox"}'
  event_id: 'oncegate_900000000000001'
