name: mollie-classic
title: Mollie payments (classic)
docs: https://docs.mollie.com/reference/webhooks
payments: true
confidence: high
sources:
  - https://docs.mollie.com/reference/webhooks
  - github.com/mollie/mollie-api-php
  - github.com/mollie/api-documentation source/overview/webhooks.rst
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses, setup]

verify: {none: true}
secret:
  what: none; nothing is signed
setup:
  - Use the URL as webhookUrl with each payment that is created.

run: latest                       # the body has only the payment ID, which is the same for payment, refund and chargeback
lock: {key: {form: id}}
key_signed: false
stable_retries: none
stable_resend: none
tags:
  payment: {form: id}

sender_timeout: 15s
retries:
  for: 26h
  schedule: 10 attempts; after 1, 2, 4, 8, 16, 29 min, 1, 2 and 22 h
  disables: unknown
success: ["200"]
response: ignored
max_body: 16KiB                   # anyone can send a request, and an inbox stores it
notes:
  - Using the payment ID as a key would lose refunds and chargebacks. The handler must fetch the payment from Mollie and compare it with its own records.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: id=tr_5B8cwPMGnU6qLbRvo7qEZo
  event_id: tr_5B8cwPMGnU6qLbRvo7qEZo

probe:
  description: a nonexistent payment; a handler that fetches it may respond with 404 or 500
  body: 'id=tr_oncegate_900000000000001'
  event_id: 'tr_oncegate_900000000000001'
