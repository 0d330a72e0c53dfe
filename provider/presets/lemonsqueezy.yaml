name: lemonsqueezy
title: Lemon Squeezy
docs: https://docs.lemonsqueezy.com/help/webhooks
payments: true
confidence: medium
sources: [https://docs.lemonsqueezy.com/help/webhooks/signing-requests, https://docs.lemonsqueezy.com/help/webhooks/webhook-requests]
checked:
  date: "2026-11"
  read: [signature, key, retries, statuses]
unconfirmed:
  - whether two subscription_updated events in the same second can have the same status, variant and quantity; they would count as one
tested_against: "npm @hookflo/tern (independent)"

verify:
  hmac: sha256
  header: X-Signature
secret:
  what: a signing secret of your choice
  where: Settings > Webhooks > the webhook
setup:
  - Add the webhook with a signing secret; test mode has webhooks of its own.

key:
  # updated_at has a resolution of one second, and may not change when the quantity does.
  - {json: /data/attributes/status, optional: true, when: &updated {json: /meta/event_name, equals: subscription_updated}}
  - {json: /data/attributes/variant_id, optional: true, when: *updated}
  - {json: /data/attributes/first_subscription_item/quantity, optional: true, when: *updated}
  - {json: /meta/event_name}
  - {json: /data/type}
  - {json: /data/attributes/updated_at}
  - {json: /data/id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
lock:
  # A subscription and an unrelated order can have the same number.
  - {key: [{const: subscription}, {json: /data/attributes/subscription_id}]}
  - {key: [{const: subscription}, {json: /data/id}], when: {json: /data/type, equals: subscriptions}, continue: true}
  - {key: {json: /data/attributes/order_id}}
  - {key: {json: /data/id}, when: {json: /data/type, equals: orders}}
tags:
  event: {json: /meta/event_name}
  object: {json: /data/id}

sender_timeout: 10s
retries:
  for: 155s
  schedule: after 5, 25, 125 s
  disables: unknown
content_types: [application/*+json]
success: ["200"]
response: ignored
notes:
  - Only 200 counts as success. A 201 or 204 causes a retry.
  - All retries are over after three minutes.
  - data.id identifies the order or subscription and is shared by several events, so it is not a safe key.
  - "subscription_payment_success does not name the order, so lock: auto does not make it wait for order_created. If they race, lock /data/attributes/customer_id instead."

sample:
  method: POST
  header: {Content-Type: application/json, X-Event-Name: order_created}
  body: '{"meta":{"event_name":"order_created","custom_data":{"order":"1001"},"test_mode":true},"data":{"type":"orders","id":"104823","attributes":{"status":"paid","updated_at":"2021-08-11T13:54:19.000000Z","store_id":1,"customer_id":25,"identifier":"104e18a2-d755-4d4b-80c4-a6c1dcbe1c10","order_number":1001,"user_name":"Jane Doe","user_email":"jane@example.com","currency":"USD","currency_rate":"1.0000","subtotal":2500,"discount_total":0,"tax":475,"total":2975,"total_usd":2975,"tax_name":"VAT","tax_rate":"19.00","status_formatted":"Paid","refunded":false,"refunded_at":null,"total_formatted":"$29.75","first_order_item":{"id":1,"order_id":104823,"product_id":7,"variant_id":9,"product_name":"Course","variant_name":"Default","price":2500},"urls":{"receipt":"https://app.lemonsqueezy.com/my-orders/104e18a2"},"created_at":"2021-08-11T13:54:18.000000Z","test_mode":true}}}'
  key: "order_created/orders/2021-08-11T13:54:19.000000Z/104823"

probe:
  description: an event oncegate_test, which Lemon Squeezy does not use
  header:
    X-Event-Name: 'oncegate_test'
  body: '{"meta":{"event_name":"oncegate_test","test_mode":true,"custom_data":{}},"data":{"type":"oncegate-test","id":"900000000000001","attributes":{"status":"oncegate_test","updated_at":"2026-01-01T00:00:00.000000Z"}}}'
  event_id: '900000000000001'
