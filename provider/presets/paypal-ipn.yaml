name: paypal-ipn
title: PayPal IPN
docs: https://developer.paypal.com/api/nvp-soap/ipn/IPNIntro/
payments: true
confidence: medium
sources:
  - https://developer.paypal.com/api/nvp-soap/ipn/IPNIntro/
  - https://developer.paypal.com/api/nvp-soap/ipn/IPNOperations/
checked:
  date: "2026-12"
  read: [retries]
unconfirmed:
  - whether every automatic retry has an identical body; one that differs runs again

verify: {none: true}
secret:
  what: none; the app verifies each notification by sending it back to PayPal
setup:
  - Use the route's public URL as the account's IPN URL, or as notify_url of each payment.

key:
  # The body contains verify_sign, which a forger cannot guess. With another Content-Type, the app
  # would not see its fields.
  - {header: Content-Type, optional: true}
  - {digest: body}
key_signed: false
stable_retries: unknown
stable_resend: "no"
max_daily_events: 2000            # anyone can send a notification
lock:
  - {key: {first: [{form: subscr_id}, {form: recurring_payment_id}]}, continue: true}
  - {key: {first: [{form: parent_txn_id}, {form: txn_id}]}}
tags:
  type: {form: txn_type}
  payment: {form: txn_id}
  order: {form: invoice}

sender_timeout: 30s
retries:
  for: 96h
  schedule: up to 15 retries over 4 days
  disables: unknown
success: ["200"]
response: ignored
notes:
  - The app must keep verifying each notification with PayPal.
  - After 2,000 new notifications in a day, forgeries included, further ones only take turns. A busy shop should raise max_daily_events.
  - Do not use txn_id as the key. The buyer knows it, and many apps respond with 200 to a forgery, which would then block the real notification.
  - A resend from the IPN history has the extra field resend=true, and runs again.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: mc_gross=25.00&invoice=1001&payment_status=Completed&charset=windows-1252&notify_version=3.9&verify_sign=AkU3pT7vXq1LmZ8cR5nB2yHd9sWfAe6JgK0oVtC4xNiQ7uDb1MzP5rYh&payer_email=jane%40example.com&txn_id=4RT82915KD603172B&receiver_email=shop%40example.com&txn_type=web_accept&mc_currency=USD&ipn_track_id=7c1e5a02b94d3
  key: application%2Fx-www-form-urlencoded/sha256-33ae41d8e916de4f11ce42c886fc1d166bfe64ed93101e60d0b189db93bb30c4
  event_id: 4RT82915KD603172B

probe:
  description: a notification of the type oncegate_test, which PayPal does not use and will not verify
  body: txn_type=oncegate_test&txn_id=oncegate_900000000000001
  event_id: oncegate_900000000000001
