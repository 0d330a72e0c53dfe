name: mailjet
title: Mailjet
docs: https://dev.mailjet.com/email/guides/webhooks/
payments: false
confidence: medium
sources:
  - github.com/anymail/django-anymail anymail/webhooks/mailjet.py
  - github.com/symfony/symfony
  - github.com/mailjet/api-documentation (the retries)
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]

verify:
  basic: true
secret:
  what: a user and password that you choose, as "user:password"
  where: include them in the webhook's URL
setup:
  - Under Account settings > Event notifications, enter the route's public URL with user:password@ before the host.

each: "#"
split_batches: true
allow_single_event: true                      # unless events are grouped
key:
  - {json: /event}
  - {json: /time}
  - {json: /url, as: sha256, optional: true}
  - {json: /MessageID}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward

retries:
  for: 24h
  schedule: every 30 s
  disables: unknown
success: ["200"]
response: ignored
notes:
  - MessageID is shared by all events of a message. Two opens within a second count as one.
  - The secret authenticates the sender, but the body is not signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '[{"event":"sent","time":1772600767,"MessageID":19421777835146490,"email":"buyer@example.com","CustomID":"order-1001"}]'
  key: sent/#1772600767/%-/#19421777835146490

probe:
  description: an event with the invented type or status oncegate_test
  body: '[{"event":"oncegate_test","time":1767225600,"MessageID":900000000000001}]'
  event_id: "900000000000001"
