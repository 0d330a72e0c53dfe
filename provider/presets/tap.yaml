name: tap
title: Tap Payments
docs: https://developers.tap.company/docs/webhook
payments: true
confidence: medium
sources:
  - https://developers.tap.company/docs/webhook (the retries, read in a copy)
  - https://developers.tap.company/docs/webhooks-notifications
  - public implementations, which agree on which fields are signed for charges and invoices
checked:
  date: "2026-12-24"
  read: [signature, key]
unconfirmed:
  - which refund fields are signed; only one SDK shows this

verify:
  any:
    - hmac: sha256
      header: hashstring
      signed: "x_id{json:/id}x_amount{amount:/amount,/currency}x_currency{json:/currency}\
        x_gateway_reference{json:/reference/gateway?}x_payment_reference{json:/reference/payment?}\
        x_status{json:/status}x_created{json:/transaction/created}"
      patterns: {"json:/object": charge|authorize|refund}
    - hmac: sha256
      header: hashstring
      signed: "x_id{json:/id}x_amount{amount:/amount,/currency}x_currency{json:/currency}x_updated{json:/updated}\
        x_status{json:/status}x_created{json:/created}"
      equals: {"json:/object": invoice}
    - hmac: sha256
      header: hashstring
      signed: "x_id{json:/id}x_amount{amount:/amount,/currency}x_currency{json:/currency}\
        x_gateway_reference{json:/reference/gateway?}x_payment_reference{json:/reference/payment?}\
        x_status{json:/status}x_created{json:/created}"
      patterns: {"json:/object": charge|authorize|refund}
secret:
  what: the API's secret key, sk_live_... or sk_test_...
  where: Dashboard > goSell > API Credentials
  variables: [TAP_SECRET_KEY]
setup:
  - Use the route's public URL as post.url of each charge, authorization, refund and invoice.

key:
  - {json: /updated, as: text, optional: true, when: {json: /object, equals: invoice}}
  - {json: /status, as: text}
  - {json: /id, as: text}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  order: {json: /reference/order}
  status: {json: /status}

retries:
  schedule: 2 retries, at unknown times
  disables: unknown
query_fields: ["*"]               # apps and plugins can set a URL for each payment
success: [2xx]
response: ignored
notes:
  - "reference.order and metadata are not signed: find the order by the ID of the charge."
  - The amount is signed with its currency's decimals, 1.500 for 1.5 KWD.
  - Notifications about merchants and terminals have no known signature, and are rejected.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"chg_LV05A4120260736x9K22710693","object":"charge","live_mode":true,"status":"CAPTURED","amount":12.5,"currency":"KWD","transaction":{"timezone":"UTC+03:00","created":"1772600767000"},"reference":{"gateway":"606310001234","payment":"4304260736106619650","order":"order-1001"},"response":{"code":"000","message":"Captured"},"customer":{"id":"cus_LV07A5420262136o2K52709053","email":"buyer@example.com"}}'
  key: CAPTURED/chg_LV05A4120260736x9K22710693

probe:
  description: an event with the invented type or status ONCEGATE_TEST
  body: '{"id":"oncegate_900000000000001","status":"ONCEGATE_TEST","amount":0,"currency":"KWD","transaction":{"created":"1767225600000"}}'
  event_id: oncegate_900000000000001
