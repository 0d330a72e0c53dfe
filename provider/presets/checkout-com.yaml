name: checkout-com
title: Checkout.com
docs: https://www.checkout.com/docs/developer-resources/webhooks
payments: true
confidence: medium
sources: [https://www.checkout.com/docs/developer-resources/webhooks]
checked:
  date: "2026-11"
  read: [signature, retries, timeout, statuses]
unconfirmed:
  - whether the documentation promises a stable ID
tested_against: "published vector (independent)"

verify:
  hmac: sha256
  header: Cko-Signature
secret:
  what: the webhook's signature key, not its authorization header key
  where: Dashboard > Developers > Webhooks > the configuration
setup:
  - Create a webhook configuration, generate its signature key and choose its events.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  type: {json: /type}
  payment: {json: /data/id}

sender_timeout: 10s
retries:
  for: 30h
  first: 5m
  schedule: after 5, 10, 15, 30 min, 1, 4, 12, 12 h
  disables: unknown
success: [2xx]
response: ignored
notes:
  - Without a signature key there is no Cko-Signature.
  - data.id identifies the payment, and is the same for its approval, capture and refund.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"evt_ewzytrdo7n6udniblrzute5an4","type":"payment_captured","created_on":"2024-01-01T10:00:00Z","data":{"id":"pay_iecpiqpctd2upgxaagapxbqeue","amount":100,"action_id":"act_y3oqhf46pyzuxjbcn2giaqnb44","reference":"order-1001","currency":"EUR","processed_on":"2024-01-01T10:00:00Z","response_code":"10000","response_summary":"Approved","balances":{"total_authorized":100,"total_voided":0,"available_to_void":0,"total_captured":100,"available_to_capture":0,"total_refunded":0,"available_to_refund":100},"metadata":{"order_id":"1001"},"processing":{"acquirer_transaction_id":"8137549557"}},"version":"1.0.33","_links":{"payment":{"href":"https://api.checkout.com/payments/pay_iecpiqpctd2upgxaagapxbqeue"}}}'
  key: evt_ewzytrdo7n6udniblrzute5an4

probe:
  description: an event of the type oncegate_test, which Checkout.com does not use
  body: '{"id":"evt_oncegate_900000000000001","type":"oncegate_test","created_on":"2026-01-01T00:00:00Z","data":{"id":"oncegate_900000000000001"}}'
  event_id: 'evt_oncegate_900000000000001'
