name: shopify
title: Shopify
docs: https://shopify.dev/docs/apps/build/webhooks
payments: false
confidence: high
tested_against: "npm @shopify/shopify-api"
sources:
  - https://shopify.dev/docs/apps/build/webhooks/verify-deliveries
  - https://shopify.dev/docs/apps/build/webhooks/ignore-duplicates
  - https://shopify.dev/docs/apps/build/webhooks/delivery-structure
  - github.com/Shopify/shopify-app-js packages/apps/shopify-api/lib/webhooks/validate.ts (headers without X-)
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  hmac: sha256
  header: [X-Shopify-Hmac-Sha256, Shopify-Hmac-Sha256]    # Shopify Events omit the X- prefix
  format: "{base64}"
secret:
  what: the app's client secret; for webhooks created in a store's admin, the key shown there
  where: the app's client credentials; or the store's Settings > Notifications > Webhooks
  variables: [SHOPIFY_API_SECRET]
setup:
  - Subscribe to topics in the app's configuration, through the Admin API or in the store's admin, with the format JSON.

key:
  # Subscriptions to one topic share the event ID. A deliberate second one has another name or body.
  - {header: X-Shopify-Name, when: {header: X-Shopify-Event-Id, present: true}, optional: true}
  - {digest: body, when: {header: X-Shopify-Event-Id, present: true}, optional: true}
  - {first: [{header: X-Shopify-Shop-Domain}, {header: Shopify-Shop-Domain}], optional: true}
  - {first: [{header: X-Shopify-Topic}, {header: Shopify-Topic}], optional: true}
  - {first: [{header: X-Shopify-Event-Id}, {header: X-Shopify-Webhook-Id}, {header: Shopify-Webhook-Id}]}
key_signed: false
stable_retries: "yes"
stable_resend: none
on_mismatch: reject
lock:
  - key: {first: [{json: /order_id}, {json: /order_edit/order_id}]}   # refunds, transactions, fulfillments and edits
  - {key: {json: /id}, when: {header: X-Shopify-Topic, matches: orders/.+}}
tags:
  shop: {first: [{header: X-Shopify-Shop-Domain}, {header: Shopify-Shop-Domain}]}
  topic: {first: [{header: X-Shopify-Topic}, {header: Shopify-Topic}]}
  object: {json: /id, as: text}
  order:                        # the number that staff see, such as #1001, or else the ID
    first:
      - {json: /name, when: &orders {header: X-Shopify-Topic, matches: orders/.+}}
      - {json: /order_number, when: *orders}
      - {json: /order_id}
      - {json: /order_edit/order_id}
      - {json: /order/id}
      - {json: /id, when: *orders}
  order_id: {first: [{json: /order_id}, {json: /order_edit/order_id}, {json: /order/id}, {json: /id, when: *orders}]}
  customer:
    first:
      - {json: /customer/id}
      - {json: /customer_id}
      - {json: /id, when: {header: X-Shopify-Topic, matches: customers/.+}}

sender_timeout: 5s
retries:
  for: 4h
  schedule: 8 retries with exponential backoff over 4 h
  disables: deletes a subscription of the Admin API after 8 failures in a row
  one_event_disables: true
success: [2xx]
response: ignored
notes:
  - Webhooks created in a store's admin use a different secret from app webhooks.
  - "The ID header is not signed, so a captured body can be resent under a new ID. Do not use the body as secondary_key: topics such as orders/create and orders/paid can have the same body, and the second would be lost."
  - Deliveries from two subscriptions run once if their shop, topic, event ID, subscription name and body are equal. If both must run, give them different names or paths.
  - Refunds, fulfillments, transactions and edits lack the order's number, so their tag order is its ID. The tag order_id finds all events of an order.
  - oncegate does not verify Shopify's second signature, in Signature and Signature-Input. That expires after 5 minutes, and a stored request is then sent without it, so your app must also accept the HMAC alone.
  - Shopify may sign with the old client secret for up to an hour after a change, so configure both.

sample:
  method: POST
  header:
    Content-Type: application/json
    X-Shopify-Topic: orders/create
    X-Shopify-Shop-Domain: shop.myshopify.com
    X-Shopify-Webhook-Id: b54557e4-bdd9-4b37-8a5f-bf7d70bcd043
    X-Shopify-API-Version: "2025-10"
    X-Shopify-Event-Id: 98880550-7158-44d4-b7cd-2c97c8a091b5
  body: '{"id":820982911946154508,"email":"jon@example.com","total_price":"403.00","currency":"USD","admin_graphql_api_id":"gid://shopify/Order/820982911946154508","name":"#1001","number":1,"order_number":1001,"contact_email":"jon@example.com","phone":null,"created_at":"2024-01-01T10:00:00Z","updated_at":"2024-01-01T10:00:00Z","processed_at":"2024-01-01T10:00:00Z","cancelled_at":null,"cancel_reason":null,"closed_at":null,"confirmed":true,"test":true,"financial_status":"paid","fulfillment_status":null,"source_name":"web","payment_gateway_names":["bogus"],"presentment_currency":"USD","subtotal_price":"393.00","total_line_items_price":"393.00","total_discounts":"0.00","total_tax":"0.00","current_total_price":"403.00","total_price_set":{"shop_money":{"amount":"403.00","currency_code":"USD"},"presentment_money":{"amount":"403.00","currency_code":"USD"}},"taxes_included":false,"total_weight":500,"note":null,"note_attributes":[],"tags":"","discount_codes":[],"tax_lines":[],"fulfillments":[],"refunds":[],"billing_address":{"first_name":"Jon","last_name":"Doe","name":"Jon Doe","company":null,"address1":"1 Main Street","address2":null,"city":"Louisville","zip":"40202","province":"Kentucky","province_code":"KY","country":"United States","country_code":"US","phone":"+15025550100"},"shipping_address":{"first_name":"Jon","last_name":"Doe","name":"Jon Doe","company":null,"address1":"1 Main Street","address2":null,"city":"Louisville","zip":"40202","province":"Kentucky","province_code":"KY","country":"United States","country_code":"US","phone":"+15025550100"},"customer":{"id":115310627314,"email":"jon@example.com","first_name":"Jon","last_name":"Doe","state":"enabled","verified_email":true},"line_items":[{"id":866550311766,"product_id":632910392,"variant_id":808950810,"title":"Desk lamp","name":"Desk lamp","variant_title":null,"sku":"LAMP-1","vendor":"Shop","quantity":1,"price":"393.00","total_discount":"0.00","grams":500,"requires_shipping":true,"taxable":true,"gift_card":false,"fulfillment_status":null,"properties":[],"tax_lines":[],"discount_allocations":[]}],"shipping_lines":[{"id":271878346596,"title":"Standard","code":"standard","price":"10.00","tax_lines":[]}]}'
  key: sha256-5f91587553d34bd9a85d69c5ff6ab70d272138a979b4b25e969c5d13d8864b24/shop.myshopify.com/orders%2Fcreate/98880550-7158-44d4-b7cd-2c97c8a091b5

probe:
  description: the topic oncegate/test, which Shopify does not use
  header:
    X-Shopify-Topic: 'oncegate/test'
    X-Shopify-Shop-Domain: 'oncegate-test.invalid'
    X-Shopify-Webhook-Id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
    X-Shopify-Event-Id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  body: '{"oncegate":"test"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
