name: adyen
title: Adyen payments
docs: https://docs.adyen.com/development-resources/webhooks/
payments: true
confidence: high
tested_against: "npm @adyen/api-library"
sources:
  - github.com/Adyen/adyen-go-api-library src/hmacvalidator
  - https://docs.adyen.com/development-resources/webhooks/handle-webhook-events
  - github.com/Adyen/adyen-openapi json/Webhooks-v1.json
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether each payment that stores a known card sends a RECURRING_CONTRACT

verify:
  hmac: sha256
  each: /notificationItems
  json: /NotificationRequestItem/additionalData/hmacSignature
  format: "{base64}"
  signed: "{json:/NotificationRequestItem/pspReference?}:{json:/NotificationRequestItem/originalReference?}:{json:/NotificationRequestItem/merchantAccountCode?}:{json:/NotificationRequestItem/merchantReference?}:{json:/NotificationRequestItem/amount/value?}:{json:/NotificationRequestItem/amount/currency?}:{json:/NotificationRequestItem/eventCode?}:{json:/NotificationRequestItem/success?}"
  # merchantReference may contain a colon, so no other signed value may contain one.
  patterns:
    "json:/NotificationRequestItem/pspReference": "[^:]*"
    "json:/NotificationRequestItem/originalReference": "[^:]*"
    "json:/NotificationRequestItem/merchantAccountCode": "[^:]*"
    "json:/NotificationRequestItem/amount/value": "[^:]*"
    "json:/NotificationRequestItem/amount/currency": "[^:]*"
    "json:/NotificationRequestItem/eventCode": "[^:]*"
    "json:/NotificationRequestItem/success": "[^:]*"
  encoding: hex
secret:
  what: the webhook's HMAC key, in hex exactly as shown
  where: Customer Area > Developers > Webhooks > the webhook > Security
setup:
  - Create a Standard webhook with the method JSON, generate its HMAC key, and enable it.

each: /notificationItems
split_batches: true
key:
  - json: /NotificationRequestItem/originalReference   # identifies the payment when pspReference is a stored card's token
    when: {json: /NotificationRequestItem/eventCode, equals: RECURRING_CONTRACT}
    as: text                                           # 1 and "1" have the same signature
    optional: true
  - {json: /NotificationRequestItem/merchantAccountCode, as: text}
  - {json: /NotificationRequestItem/eventCode, as: text}
  - {json: /NotificationRequestItem/success, as: text}
  - {json: /NotificationRequestItem/pspReference, as: text}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
lock:
  # A capture or refund has its own pspReference, and the payment's as originalReference.
  key: {first: [{json: /NotificationRequestItem/originalReference}, {json: /NotificationRequestItem/pspReference}]}
tags:
  reference: {json: /notificationItems/0/NotificationRequestItem/merchantReference}
  event: {json: /notificationItems/0/NotificationRequestItem/eventCode}

sender_timeout: 10s
retries:
  for: 720h
  schedule: 3 immediate attempts, then after 2, 5, 10, 15, 30 min, 1, 2, 4, 8 h, continuing for 30 days
  disables: unknown; a failing webhook is queued
success: [2xx]
changes_on_retry:
  - unsigned fields
response: older integrations require the text "[accepted]"
inbox_response: {header: {Content-Type: text/plain}, body: '[accepted]'}
notes:
  - Choose the JSON method; the HTTP POST (form) and SOAP methods are rejected. For webhooks signed in the HmacSignature header, add a route with adyen-platform, which can have the same path.
  - Eight fields are signed. eventDate, reason, live and the rest of additionalData are not.
  - Adyen queues events per endpoint, so a failing event delays later ones.
  - A webhook that was added twice has two HMAC keys. Delete one, or give their routes one scope; only the first copy then reaches the app.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"live":"false","notificationItems":[{"NotificationRequestItem":{"additionalData":{"hmacSignature":"@signature@","authCode":"065696","cardSummary":"1111","expiryDate":"03/2030"},"amount":{"currency":"EUR","value":1130},"eventCode":"AUTHORISATION","eventDate":"2024-01-01T10:00:00+01:00","merchantAccountCode":"ShopCOM","merchantReference":"order-1001","pspReference":"7914073381342284","reason":"","success":"true","operations":["CANCEL","CAPTURE","REFUND"],"paymentMethod":"visa"}}]}'
  key: "ShopCOM/AUTHORISATION/true/7914073381342284"

probe:
  description: a notification with the eventCode ONCEGATE_TEST, which Adyen does not use; success is false
  body: '{"live":"false","notificationItems":[{"NotificationRequestItem":{"additionalData":{"hmacSignature":"@signature@"},"amount":{"currency":"EUR","value":0},"eventCode":"ONCEGATE_TEST","eventDate":"2026-01-01T00:00:00+00:00","merchantAccountCode":"oncegate-test","merchantReference":"oncegate_900000000000001","pspReference":"oncegate_900000000000001","reason":"","success":"false"}}]}'
  event_id: 'oncegate_900000000000001'
