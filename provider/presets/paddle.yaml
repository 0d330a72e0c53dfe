name: paddle
title: Paddle Billing
docs: https://developer.paddle.com/webhooks/overview
payments: true
confidence: high
tested_against: "npm @paddle/paddle-node-sdk, github.com/PaddleHQ/paddle-go-sdk/v4"
sources:
  - github.com/PaddleHQ/paddle-go-sdk webhook_verifier.go
  - https://developer.paddle.com/webhooks/respond-to-webhooks
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  hmac: sha256
  header: Paddle-Signature
  list: ";"
  format: "ts={time};h1={hex}"
  signed: "{time}:{body}"
  time: {unit: s, tolerance: 5m}
secret:
  what: the destination's secret key, pdl_ntfset_...
  where: Developer tools > Notifications > the destination
setup:
  - Create a notification destination and choose its events; the sandbox is configured separately.

key:
  - {json: /event_id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
lock:
  - {key: {json: /data/subscription_id}, continue: true}
  - {key: {json: /data/id}, when: {json: /data/id, matches: "(sub|txn)_.+"}, continue: true}
  - {key: {json: /data/transaction_id}}   # in adjustments and subscription.created
tags:
  type: {json: /event_type}
  object: {json: /data/id}
  customer: {first: [{json: /data/customer_id}, {json: /data/id, when: {json: /data/id, matches: ctm_.+}}]}
  amount_minor: {json: /data/details/totals/total}
  currency: {json: /data/currency_code}
  notification: {json: /notification_id}

sender_timeout: 5s
retries:
  for: 72h
  schedule: 60 retries with exponential backoff over 3 days; 3 in 15 min in the sandbox
  disables: unknown
success: ["200"]
changes_on_retry:
  - body field notification_id after a replay, Paddle-Signature
response: ignored
notes:
  - A manual replay keeps event_id and receives the stored response. To run it again, first use `oncegate events erase --forget`.
  - Two destinations receive the same event_id with different secrets. Delete one, or give their routes one scope; only the first copy then reaches the app.
  - "transaction.paid has no subscription_id for a new subscription, so lock: auto does not make it wait for subscription.activated."

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event_id":"evt_01hsdn97563968dy0szkmgjwh3","event_type":"transaction.completed","occurred_at":"2024-03-20T13:28:57.000000Z","notification_id":"ntf_01hsdn977cnq7b8ypv5kd2k2b2","data":{"id":"txn_01hsdn7a7xq8gqsn8vzqv3b7s2","status":"completed","customer_id":"ctm_01hsdn5m3q9d2c7w8y4k6b1r0t","address_id":"add_01hsdn5m4r0e3d8x9z5m7c2s1v","business_id":null,"subscription_id":"sub_01hsdn96k2hxjzsq5yerecdj9j","invoice_id":"inv_01hsdn96m3jyk0tr6zfsfdek0k","invoice_number":"325-10001","custom_data":{"order_id":"1001"},"origin":"web","collection_mode":"automatic","currency_code":"EUR","discount_id":null,"billing_details":null,"billing_period":{"starts_at":"2024-03-20T13:28:55Z","ends_at":"2024-04-20T13:28:55Z"},"items":[{"quantity":1,"price":{"id":"pri_01gsz8x8sawmvhz1pv30nge1ke","product_id":"pro_01gsz4t5hdjse780zja8vvr7jg","description":"Monthly","status":"active","tax_mode":"account_setting","billing_cycle":{"interval":"month","frequency":1},"unit_price":{"amount":"2500","currency_code":"EUR"},"quantity":{"minimum":1,"maximum":10}}}],"details":{"tax_rates_used":[{"tax_rate":"0.19","totals":{"subtotal":"2500","discount":"0","tax":"475","total":"2975"}}],"totals":{"subtotal":"2500","discount":"0","tax":"475","total":"2975","credit":"0","balance":"0","grand_total":"2975","fee":"199","earnings":"2301","currency_code":"EUR"},"line_items":[{"id":"txnitm_01hsdn7a9z0ajsvqax1sx5d9v4","price_id":"pri_01gsz8x8sawmvhz1pv30nge1ke","quantity":1,"tax_rate":"0.19","totals":{"subtotal":"2500","discount":"0","tax":"475","total":"2975"},"product":{"id":"pro_01gsz4t5hdjse780zja8vvr7jg","name":"Course"}}]},"payments":[{"amount":"2975","status":"captured","error_code":null,"captured_at":"2024-03-20T13:28:55Z","method_details":{"type":"card","card":{"type":"visa","last4":"4242","expiry_month":1,"expiry_year":2030}}}],"created_at":"2024-03-20T13:28:55Z","updated_at":"2024-03-20T13:28:55Z","billed_at":"2024-03-20T13:28:55Z"}}'
  retry: '{"event_id":"evt_01hsdn97563968dy0szkmgjwh3","event_type":"transaction.completed","occurred_at":"2024-03-20T13:28:57.000000Z","notification_id":"ntf_01hsdqqn1r2s3t4u5v6w7x8y9z","data":{"id":"txn_01hsdn7a7xq8gqsn8vzqv3b7s2","status":"completed","customer_id":"ctm_01hsdn5m3q9d2c7w8y4k6b1r0t","address_id":"add_01hsdn5m4r0e3d8x9z5m7c2s1v","business_id":null,"subscription_id":"sub_01hsdn96k2hxjzsq5yerecdj9j","invoice_id":"inv_01hsdn96m3jyk0tr6zfsfdek0k","invoice_number":"325-10001","custom_data":{"order_id":"1001"},"origin":"web","collection_mode":"automatic","currency_code":"EUR","discount_id":null,"billing_details":null,"billing_period":{"starts_at":"2024-03-20T13:28:55Z","ends_at":"2024-04-20T13:28:55Z"},"items":[{"quantity":1,"price":{"id":"pri_01gsz8x8sawmvhz1pv30nge1ke","product_id":"pro_01gsz4t5hdjse780zja8vvr7jg","description":"Monthly","status":"active","tax_mode":"account_setting","billing_cycle":{"interval":"month","frequency":1},"unit_price":{"amount":"2500","currency_code":"EUR"},"quantity":{"minimum":1,"maximum":10}}}],"details":{"tax_rates_used":[{"tax_rate":"0.19","totals":{"subtotal":"2500","discount":"0","tax":"475","total":"2975"}}],"totals":{"subtotal":"2500","discount":"0","tax":"475","total":"2975","credit":"0","balance":"0","grand_total":"2975","fee":"199","earnings":"2301","currency_code":"EUR"},"line_items":[{"id":"txnitm_01hsdn7a9z0ajsvqax1sx5d9v4","price_id":"pri_01gsz8x8sawmvhz1pv30nge1ke","quantity":1,"tax_rate":"0.19","totals":{"subtotal":"2500","discount":"0","tax":"475","total":"2975"},"product":{"id":"pro_01gsz4t5hdjse780zja8vvr7jg","name":"Course"}}]},"payments":[{"amount":"2975","status":"captured","error_code":null,"captured_at":"2024-03-20T13:28:55Z","method_details":{"type":"card","card":{"type":"visa","last4":"4242","expiry_month":1,"expiry_year":2030}}}],"created_at":"2024-03-20T13:28:55Z","updated_at":"2024-03-20T13:28:55Z","billed_at":"2024-03-20T13:28:55Z"}}'
  key: evt_01hsdn97563968dy0szkmgjwh3

probe:
  description: an event of the type oncegate.test, which Paddle does not use
  body: '{"event_id":"evt_oncegate_900000000000001","event_type":"oncegate.test","occurred_at":"2026-01-01T00:00:00.000000Z","notification_id":"ntf_oncegate_test","data":{"id":"oncegate_test","status":"oncegate_test"}}'
  event_id: 'evt_oncegate_900000000000001'
