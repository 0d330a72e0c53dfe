name: quickbooks
title: Intuit QuickBooks Online
docs: https://developer.intuit.com/app/developer/qbo/docs/develop/webhooks
payments: false
confidence: medium
sources: [https://developer.intuit.com/app/developer/qbo/docs/develop/webhooks/best-practices]
checked:
  date: "2026-11"
  read: [signature, retries, timeout, statuses]
unconfirmed:
  - whether events are regrouped when a batch is retried
tested_against: "published vector"

verify:
  hmac: sha256
  header: intuit-signature
  format: "{base64}"              # the secret is the verifier token
secret:
  what: the verifier token
  where: Developer portal > the app > Webhooks
setup:
  - Set URL and entities, with the CloudEvents format on; development and production are configured separately.

each: "#"
split_batches: true
key:
  - {json: /source}
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: none
on_missing_key: forward           # the older, non-CloudEvents format has no ID

sender_timeout: 3s
retries:
  for: 168h
  schedule: after 10, 20, 30 s, 5, 20 min, 2, 4, 6 h, then every 6 h
  disables: unknown
content_types: [application/*+json]
success: ["200"]
response: ignored
notes:
  - A failing event delays all later events.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '[{"specversion":"1.0","id":"88cd52aa-33b6-4351-9aa4-47572edbd068","source":"intuit.dsnBgbseACLLRZNxo2dfc4evmEJdxde58xeeYcZliOU=","type":"qbo.customer.created.v1","time":"2025-09-10T21:31:25.179Z","intuitentityid":"1234","intuitaccountid":"310687","datacontenttype":"application/json","data":{}}]'
  key: intuit.dsnBgbseACLLRZNxo2dfc4evmEJdxde58xeeYcZliOU=/88cd52aa-33b6-4351-9aa4-47572edbd068

probe:
  description: an event of the type qbo.oncegate.test.v1, which QuickBooks does not use
  body: '[{"specversion":"1.0","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","source":"oncegate.test","type":"qbo.oncegate.test.v1","time":"2026-01-01T00:00:00.000Z","intuitentityid":"0","intuitaccountid":"0"}]'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
