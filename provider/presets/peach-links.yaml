name: peach-links
title: Peach Payments Payment Links
docs: https://developer.peachpayments.com/docs/payment-links-webhooks
payments: true
confidence: medium
sources: [https://developer.peachpayments.com/docs/payment-links-webhooks]
checked:
  date: "2026-11"
  read: [key, retries, statuses]
mode: observe
mode_reason: deliveries are not signed, and a customer's second payment attempt looks like a duplicate

verify: {none: true}
secret:
  what: none; nothing is signed
setup:
  - Add the URL in the settings of Payment Links.

key_signed: false
stable_retries: "yes"
stable_resend: "yes"
tags:
  payment: {json: /paymentId}
  status: {json: /status}

sender_timeout: 10s
retries:
  for: 720h
  schedule: after 1, 2, 4, 8, 15, 30 min, 1 h, then daily for 30 days
  disables: unknown
success: ["200"]
response: ignored
notes:
  - Anybody can send such a notification; have the handler ask Peach Payments for the link's status.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"paymentId":"ee0d5e12-2d46-43e0-bb2d-228e5f9ce86c","status":"processing"}'
  event_id: ee0d5e12-2d46-43e0-bb2d-228e5f9ce86c

probe:
  description: a payment in the state oncegate_test, which Peach does not use
  body: '{"paymentId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","status":"oncegate_test"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
