name: iyzico
title: iyzico
docs: https://docs.iyzico.com/en/advanced/webhook
payments: true
confidence: high
tested_against: "published vectors in iyzico/iyzipay-php 168839f (payments)"
sources:
  - github.com/iyzico/iyzipay-php samples/webhook_Signature_Validation.php
  - https://docs.iyzico.com/en/advanced/webhook
  - public implementations, which agree on which fields are signed for subscriptions
checked:
  date: "2026-12-24"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - the signature of subscription notifications, which was not tested against iyzico's code

params:
  merchant_id:
    description: your merchant ID; needed only for subscription notifications, which sign it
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
      patterns: {"json:/token": ""}   # forbid fields that this variant does not sign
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
  variables: [IYZICO_SECRET_KEY]
setup:
  - Enter the route's public URL under Merchant Notifications.
  - Ask iyzico's support to switch the signature on; until then every delivery is rejected.

key:
  - {json: /iyziEventType}
  - {json: /status, optional: true}
  - {json: /token, optional: true}
  - first:
      - {json: /paymentId, as: text}
      - {json: /iyziPaymentId, as: text}
      - {json: /orderReferenceCode}
secondary_key:   # signed values have no separators and could be shifted, so run each signature only once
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
  schedule: 3 attempts, 15 min apart
  disables: unknown
success: [2xx]
response: ignored
notes:
  - Only type, status and IDs are signed; iyziReferenceCode and iyziEventTime are not.
  - A subscription's charge can fail several times under one signature; these notices are verified but not deduplicated.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"paymentConversationId":"order-1001","merchantId":3404590,"token":"5d1c0b7e-93af-4c62-8e14-b07a2f6d9c35","status":"SUCCESS","iyziReferenceCode":"c4854ee4-0d8a-4e6e-b3ab-f9372f4073f9","iyziEventType":"CHECKOUT_FORM_AUTH","iyziEventTime":1772600767000,"iyziPaymentId":28157797}'
  key: CHECKOUT_FORM_AUTH/SUCCESS/5d1c0b7e-93af-4c62-8e14-b07a2f6d9c35/28157797

probe:
  description: an event with the invented type or status ONCEGATE_TEST
  body: '{"paymentConversationId":"oncegate-test","status":"FAILURE","iyziEventType":"ONCEGATE_TEST","paymentId":900000000000001}'
  event_id: "900000000000001"
