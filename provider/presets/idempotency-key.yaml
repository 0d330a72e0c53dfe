name: idempotency-key
title: Idempotency-Key (IETF draft)
docs: https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/
payments: false
confidence: high
sources:
  - draft-ietf-httpapi-idempotency-key-header-07
checked:
  date: "2026-12-24"
  read: [signature, key, statuses]

# The app authenticates clients. Each route must set caller to separate their keys.
verify: {none: true}
secret:
  what: none; the app authenticates its clients, and caller keeps their keys apart
setup:
  - Have clients send a new random Idempotency-Key for each operation, and the same one when they try it again.
caller_required: true

methods: [POST, PATCH]
# The caller is prepended to this key.
key:
  - {method: true}
  - {path: "^(.*)$"}
  - {header: Idempotency-Key, as: sf-string}
key_signed: false
stable_retries: "yes"
stable_resend: "yes"
compare_method_and_url: true

sender_timeout: 30s
retries:
  for: 24h
  schedule: depends on the client
  disables: never
success: [2xx]
statuses:
  unkeyed: 400
  busy: 409
  mismatch: 422
on_missing_key: forward
on_mismatch: reject
response: returned to the client
needs_app_response: true
notes:
  - Follows draft-07. According to secondary sources, draft-08 (2026-10-22) uses the same statuses.
  - 'A request without a key is forwarded. To reject it with 400 instead, set "on_missing_key: reject" on the route.'
  - Unlike the draft, oncegate replays only 2xx responses, so a client can retry a failed call. After a 3xx, 4xx or 503, the request may run again. After any other 5xx, the outcome is unknown and on_unknown applies.
  - '"abc" with quotes (as the draft has it) and abc without (as most clients send it) are the same key.'

sample:
  method: POST
  header:
    Content-Type: application/json
    Authorization: Bearer client-1
    Idempotency-Key: '"8e03978e-40d5-43e8-bc93-6894a57f9324"'
  body: '{"amount":1000,"currency":"EUR"}'

probe:
  description: a request with a meaningless body, which an API that validates its input will reject
  header:
    Idempotency-Key: '"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942"'
    Authorization: 'Bearer oncegate-test'
  body: '{"oncegate":"test"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
