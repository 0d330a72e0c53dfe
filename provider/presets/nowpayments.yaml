name: nowpayments
title: NOWPayments
docs: https://documenter.getpostman.com/view/7907941/2s93JusNJt
payments: true
confidence: medium
tested_against: "vector accepted by NowPaymentsIO/nowpayments-sdk-nodejs f923043"
sources:
  - https://nowpayments.io/help/what-is/what-is-ipn
  - https://vendure.io/plugins/nowpayments
  - github.com/NowPaymentsIO/nowpayments-sdk-nodejs src/ipn.js
  - https://nowpayments.zendesk.com/hc/en-us/articles/21395546303389-IPN-and-how-to-setup
checked:
  date: "2026-12-24"
  read: [signature, key, timeout]
unconfirmed:
  - the order of members whose names are numbers; this preset sorts them as text, but the SDK sorts them by value
  - the fields of payouts and recurring payments

verify:
  hmac: sha512
  header: x-nowpayments-sig
  signed: "{sorted_json}"
secret:
  what: the IPN secret, not the API key
  where: Dashboard > Settings > Payments > Instant payment notifications; it is shown once
  variables: [NOWPAYMENTS_IPN_SECRET]
setup:
  - Use the route's public URL as ipn_callback_url, and set in the dashboard how often a notification is resent.

key:
  - {first: [{json: /payment_status}, {json: /status}]}
  - {json: /actually_paid, as: float, optional: true}   # partially_paid repeats as the amount grows
  - {json: /updated_at, as: float, optional: true, when: {json: /payment_id, present: false}}   # recurring payments
  - {first: [{json: /payment_id, as: float}, {json: /id, as: float}]}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
on_missing_key: forward
tags:
  order: {json: /order_id}
  status: {json: /payment_status}

sender_timeout: 3s
retries:
  schedule: as set in the dashboard
  disables: unknown
query_fields: ["*"]               # apps and plugins can set a URL for each payment
success: ["200"]
response: ignored
notes:
  - The signature covers the JSON with sorted fields, formatted as in JavaScript, rather than the raw body.
  - There is no event ID. The key combines the payment, its status and the amount paid.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"payment_id":5077125051,"invoice_id":6273661001,"payment_status":"finished","price_amount":170,"price_currency":"usd","pay_amount":155.38559757,"actually_paid":155.38559757,"pay_currency":"trx","order_id":"order-1001","purchase_id":"6084744717","outcome_amount":154.6,"outcome_currency":"trx","fee":{"serviceFee":0.78,"currency":"trx","depositFee":0},"updated_at":1772600767000}'
  key: finished/#155.38559757/%-/#5077125051

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"payment_id":900000000000001,"payment_status":"oncegate_test","actually_paid":0,"order_id":"oncegate-test"}'
  event_id: "900000000000001"
