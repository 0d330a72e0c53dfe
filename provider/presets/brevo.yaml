name: brevo
title: Brevo
docs: https://developers.brevo.com/docs/how-to-use-webhooks
payments: false
confidence: medium
sources:
  - github.com/anymail/django-anymail anymail/webhooks/brevo.py
  - github.com/symfony/symfony Bridge/Brevo/Webhook/BrevoRequestParser.php
  - github.com/getbrevo/brevo-node
  - https://developers.brevo.com/docs/retry-mechanism
checked:
  date: "2026-12-24"
  read: [signature, key, retries, statuses]
unconfirmed:
  - the format of batches

verify:
  any:
    - token: true
      header: Authorization
      format: "Bearer {token}"
    - basic: true
    - token: true
      query: token
secret:
  what: a token that you choose, or "user:password"
  where: set it as the webhook's authentication, or add it to the URL as ?token=...
setup:
  - Add a webhook with the route's public URL and authentication by token.

each: "#"
split_batches: true
allow_single_event: true                      # unless the webhook is batched
key:
  - {json: /event}
  - {json: /email, as: sha256, optional: true}
  - {first: [{json: /ts_epoch}, {json: /ts_event}, {json: /ts}]}
  - {json: /link, as: sha256, optional: true}
  - {first: [{json: /message-id}, {digest: item}]}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward

retries:
  for: 670m
  first: 10m
  schedule: 4 retries, after 10 min, 1, 2 and 8 h; only after 429 or no response
  final: ["4xx but 429", "500", "502", "503", "504"]
  disables: unknown
success: [2xx]
statuses:
  busy: 429
  held: 429
  malformed: 429
  mismatch: 429
  overload: 429
  settling: 429
  unavailable: 429
  unkeyed: 429
  unknown: 429
  unreached: 429
  unverified: 429
response: ignored
notes:
  - Brevo drops an event after any error status except 429. oncegate therefore rejects with 429, and the app should do the same.
  - id identifies the webhook, and message-id is shared by all events of a message.
  - Inbound mail is forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '[{"event":"delivered","email":"buyer@example.com","id":1204377,"message-id":"<202603040506.71829304651@relay.example>","ts_event":1772600767,"ts_epoch":1772600767412,"subject":"Your order"}]'
  key: delivered/sha256-6a6c26195c3682faa816966af789717c3bfa834eee6c599d667d2b3429c27cfd/#1772600767412/%-/<202603040506.71829304651@relay.example>
  event_id: "71829304651"

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"event":"oncegate_test","ts_epoch":1767225600000,"message-id":"oncegate_900000000000001"}'
  event_id: oncegate_900000000000001
