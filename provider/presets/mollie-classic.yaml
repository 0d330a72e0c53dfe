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
  - Give the URL as webhookUrl with each payment that is created.

run: latest                       # a call holds nothing but the payment's ID, the same for paid, refund and chargeback
object: {form: id}
key_signed: false
stable_retries: none
stable_resend: none
tags:
  payment: {form: id}

sender_timeout: 15s
retries:
  for: 26h
  schedule: 10 tries; after 1, 2, 4, 8, 16, 29 min, 1, 2 and 22 h
  disables: unknown
success: ["200"]
response: ignored
notes:
  - The payment's ID as a key would lose its refund and chargeback; the handler has to ask Mollie for the state, and compare it with its own.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: id=tr_5B8cwPMGnU6qLbRvo7qEZo
  event_id: tr_5B8cwPMGnU6qLbRvo7qEZo

probe:
  description: 'a payment that Mollie does not know: a handler that asks for it finds none, and may answer 404 or 500'
  body: 'id=tr_oncegate_900000000000001'
  event_id: 'tr_oncegate_900000000000001'
