name: mercado-pago
title: Mercado Pago
docs: https://www.mercadopago.com/developers/en/docs/your-integrations/notifications/webhooks
payments: true
confidence: medium
tested_against: "npm mercadopago"
sources:
  - github.com/mercadopago/sdk-go pkg/webhook
  - https://www.mercadopago.com/developers/en/docs/your-integrations/notifications/webhooks
  - https://www.mercadopago.com.br/developers/es/docs/checkout-pro-orders/payment-notifications (orders have no id, but data.version)
  - github.com/mercadopago/sdk-php pull 621 and sdk-java issue 420, read 2026-12-01 (data.id as received since 2026-06, in lower case before)
  - https://www.mercadopago.com/developers/en/docs/your-integrations/notifications/webhooks (a simulation has the IDs 123456)
  - https://www.mercadopago.com.ar/developers/en/guides/notifications/webhooks/
  - public implementations, which agree on the fields of topic_merchant_order_wh
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether data.id is signed as sent or in lowercase for orders
  - whether x-request-id stays the same on a retry
  - whether the notification's ID stays the same
  - whether each update of a merchant order has a version of its own, and keeps it on a retry
  - whether the retry schedule, taken from an older page, is still current

verify:
  any:                          # the body is not signed
    - hmac: sha256              # data.id as received
      header: x-signature
      list: ","
      format: "ts={time},v1={hex}"
      signed: "[id:{query:data.id};][request-id:{header:x-request-id};]ts:{time};"
      time: {unit: auto, tolerance: 0s}
      patterns: &id {"query:data.id": "[^;]*"}   # otherwise the request ID could be moved here to bypass secondary_key
    - hmac: sha256              # data.id in lower case
      header: x-signature
      list: ","
      format: "ts={time},v1={hex}"
      signed: "[id:{query_lower:data.id};][request-id:{header:x-request-id};]ts:{time};"
      time: {unit: auto, tolerance: 0s}
      patterns: *id
secret:
  what: the application's secret signature (not an access token)
  where: Your integrations > the application > Webhooks
  variables: [MP_WEBHOOK_SECRET]
setup:
  - Set URL and topics under the application's Webhooks; IPN notifications are not signed.

key:
  - json: /version                # a merchant order has no data.id, and id identifies the order
    when: {all: [{json: /type, equals: topic_merchant_order_wh}, {json: /action, equals: update}]}
    optional: true
  - {json: /action, optional: true}
  - {first: [{json: /data/id}, {json: /id}]}
  - {first: [{json: /id}, {json: /data/version}]}   # notifications of orders have no ID
secondary_key:                          # the signed values, so that a request cannot be resent under another ID
  - {query: data.id, as: lower, optional: true, when: {header: x-request-id, present: true}}   # not unique alone: all changes share it
  - {header: x-request-id, optional: true}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay           # the body is unsigned, so rejecting a changed body adds no security
lock:
  - key: {first: [{query: data.id}, {json: /data/id}]}
  - {key: {json: /id}, when: {json: /type, equals: topic_merchant_order_wh}}
tags:
  type: {json: /type}
  resource: {query: data.id}

handshakes:
  - name: test                    # all simulations use one ID; require it in data.id too, which is signed
    when: {all: [{query: data.id, equals: "123456"}, {json: /id, equals: "123456"}]}
sender_timeout: 22s
retries:
  for: 96h
  schedule: 5 retries within 4 days, each with a 5 s timeout
  disables: unknown
success: ["200", "201"]
response: ignored
notes:
  - data.id identifies the payment and is shared by several events, so it is not a safe key.
  - The signature covers data.id, x-request-id and a time; the body is not signed. Notifications of QR codes have no signature.
  - An attacker can resend a captured request with a body that has no ID or, if it had no x-request-id, with any body. The app should fetch data.id from the API and act on the result.
  - "A payment and its merchant order share no ID, so lock: auto does not make them wait for each other. Subscribe to only one of these topics."

sample:
  method: POST
  target: /mercado-pago?data.id=20359978&type=payment
  header: {Content-Type: application/json, x-request-id: bb56a2f1-6aae-46ac-982e-9dcd3581d08e}
  body: '{"id":12345,"live_mode":true,"type":"payment","date_created":"2015-03-25T10:04:58.396-04:00","user_id":44444,"api_version":"v1","action":"payment.updated","data":{"id":"20359978"}}'
  key: "payment.updated/20359978/#12345"
  event_id: "12345"

probe:
  description: a notification of the type oncegate_test, which Mercado Pago does not use
  target: '/mercado-pago?data.id=900000000000001&type=oncegate_test'
  header:
    x-request-id: '00000000-0000-4000-8000-000000000000'
  body: '{"id":900000000000001,"live_mode":false,"type":"oncegate_test","date_created":"2026-01-01T00:00:00.000-00:00","user_id":0,"api_version":"v1","action":"oncegate_test","data":{"id":"900000000000001"}}'
  event_id: '900000000000001'
