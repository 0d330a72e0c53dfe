name: iyzico
title: iyzico
docs: https://docs.iyzico.com/en/advanced/webhook
payments: true
confidence: high
sources:
  - github.com/iyzico/iyzipay-php samples/webhook_Signature_Validation.php
  - https://docs.iyzico.com/en/advanced/webhook
  - public receivers, which agree on what is signed of subscriptions
checked:
  date: "2026-12-24"
  read: [signature, key, retries, statuses, secret]

params:
  merchant_id:
    description: the merchant's number, which is signed in notices of subscriptions; payments don't need it
    type: text
    pattern: "[0-9]+"
    default: "0"
    example: "3404590"

verify:
  any:
    - hmac: sha256
      header: X-IYZ-SIGNATURE-V3
      signed: "{secret}{json:/iyziEventType}{json:/iyziPaymentId}{json:/token}{json:/paymentConversationId?}\
        {json:/status}"
    - hmac: sha256
      header: X-IYZ-SIGNATURE-V3
      signed: "{secret}{json:/iyziEventType}{json:/paymentId}{json:/paymentConversationId?}{json:/status}"
      patterns: {"json:/token": ""}   # what a form does not sign may not stand in it
    - hmac: sha256
      header: X-IYZ-SIGNATURE-V3
      signed: "{param:merchant_id}{secret}{json:/iyziEventType}{json:/subscriptionReferenceCode}\
        {json:/orderReferenceCode}{json:/customerReferenceCode}"
      patterns: {"json:/status": ""}
    - hmac: sha256
      header: X-IYZ-SIGNATURE-V3
      signed: "{json:/merchantId}{secret}{json:/iyziEventType}{json:/subscriptionReferenceCode}\
        {json:/orderReferenceCode}{json:/customerReferenceCode}"
      patterns: {"json:/status": "", "json:/merchantId": "[0-9]+"}
secret:
  what: the API's secret key
  where: Merchant panel > Settings > Merchant Settings > API Keys
setup:
  - Enter the route's public URL under Merchant Notifications.
  - Ask iyzico's support to switch the signature on; until then every delivery is refused.

key:
  - {json: /iyziEventType}
  - {json: /status, optional: true}
  - {json: /token, optional: true}
  - first:
      - {json: /paymentId, as: text}
      - {json: /iyziPaymentId, as: text}
      - {json: /orderReferenceCode}
secondary_key:   # nothing stands between the signed values, so their borders can be moved: one signature runs once
  - {first: [{header: X-IYZ-SIGNATURE-V3, as: lower}], as: sha256, optional: true}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay
tags:
  type: {json: /iyziEventType}
  order: {json: /paymentConversationId}

handshakes:
  - name: failed-charge
    when: {json: /iyziEventType, equals: subscription.order.failure}
retries:
  for: 45m
  first: 15m
  schedule: 3 tries, 15 min apart
  disables: unknown
success: [2xx]
response: ignored
notes:
  - Only type, status and IDs are signed; iyziReferenceCode and iyziEventTime are not.
  - A subscription's charge can fail several times under one signature; these notices are verified, and forwarded each
    time.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"paymentConversationId":"order-1001","merchantId":3404590,"token":"5d1c0b7e-93af-4c62-8e14-b07a2f6d9c35","status":"SUCCESS","iyziReferenceCode":"c4854ee4-0d8a-4e6e-b3ab-f9372f4073f9","iyziEventType":"CHECKOUT_FORM_AUTH","iyziEventTime":1772600767000,"iyziPaymentId":28157797}'
  key: CHECKOUT_FORM_AUTH/SUCCESS/5d1c0b7e-93af-4c62-8e14-b07a2f6d9c35/28157797

probe:
  description: an event of the type or status ONCEGATE_TEST, which iyzico does not have
  body: '{"paymentConversationId":"oncegate-test","status":"FAILURE","iyziEventType":"ONCEGATE_TEST","paymentId":900000000000001}'
  event_id: "900000000000001"
