name: paypal
title: PayPal
docs: https://developer.paypal.com/api/rest/webhooks/rest/
payments: true
confidence: medium
sources: [https://developer.paypal.com/api/rest/webhooks/rest/, github.com/plutov/paypal webhooks.go, "signed deliveries in the tests and samples of PayPal's SDKs for Java and Node"]
checked:
  date: "2026-11"
  read: [signature, key, retries, statuses]
unconfirmed:
  - how long PayPal waits
  - whether the transmission's ID and time change on a retry
  - whether copies of an event that differ in a field always have the same ID
  - which captures have supplementary_data; it was seen in real deliveries, but not in the simulator
tested_against: "published vectors (PayPal's own signatures)"

params:
  webhook_id:
    description: the webhook's ID, as the dashboard shows it beside the URL
    type: text
    pattern: "[A-Z0-9]{10,40}|WEBHOOK_ID"
    required: true
    example: 9XL90610J3647323C
    warnings:
      WEBHOOK_ID: "is the ID of PayPal's simulator: anyone can send signed events, and real events are rejected; use it only on a test route"

verify:
  rsa: sha256
  header: Paypal-Transmission-Sig
  format: "{base64}"
  signed: "{header:Paypal-Transmission-Id}|{time}|{param:webhook_id}|{crc32}"
  time: {header: Paypal-Transmission-Time, unit: rfc3339, tolerance: 96h}   # retries may keep the original timestamp for 72 h
  keys:
    certificate: "header:Paypal-Cert-Url"
    prefix: /v1/notifications/certs/
    hosts: [api.paypal.com, api.sandbox.paypal.com, api-m.paypal.com, api-m.sandbox.paypal.com]
secret:
  what: none; certificates are fetched from PayPal, and webhook_id identifies your deliveries
  where: Developer Dashboard > Apps & Credentials > the app > Webhooks shows the ID
setup:
  - Add a webhook to the REST app, with HTTPS on port 443; sandbox and live have different IDs.

key:
  - {json: /id}
key_signed: false               # only the body's CRC-32 is signed, and a changed body can have the same CRC
secondary_key:                  # signed, so that one signature cannot run a second body
  - {header: Paypal-Transmission-Id}
stable_retries: "yes"
stable_resend: "yes"
on_mismatch: replay             # copies of one event can differ in a field
lock:
  - key: {json: /resource/billing_agreement_id}                       # a subscription's sale
  - key: {json: /resource/supplementary_data/related_ids/order_id}    # an order's authorization or capture
    continue: true
  - key: {json: /resource/parent_payment}                             # version 1 of the Payments API
  - key: {json: /resource/id}
    when: {json: /event_type, matches: '(CHECKOUT\.ORDER|BILLING\.SUBSCRIPTION|PAYMENTS?)\..+'}
tags:
  type: {json: /event_type}
  resource: {json: /resource/id}

sender_timeout: 10s
retries:
  for: 72h
  schedule: up to 25 retries over 3 days
  disables: unknown
success: [2xx]
changes_on_retry:
  - Paypal-Transmission-Id, Paypal-Transmission-Time and Paypal-Transmission-Sig
response: ignored
notes:
  - webhook_id must be this webhook's ID, not the client ID or an event ID (WH-...). With a wrong value, every delivery is rejected.
  - Paypal-Transmission-Id identifies one delivery, so it is not a safe key.
  - PayPal signs only a CRC-32 of the body, so anyone who captures a delivery can forge another body. oncegate stops the forgery only if the genuine delivery arrived first. An app that moves money should fetch the event from PayPal by its ID.
  - To use PayPal's simulator, set webhook_id to WEBHOOK_ID on a test route. The simulator repeats its events' IDs, so run `oncegate events erase --forget` before sending the same event again.
  - A copy of an event with a different body gets the stored response. oncegate warns about it, because either body could be forged.
  - "A refund, or a capture without supplementary_data, does not name its order, so lock: auto does not make them wait for each other."
  - IPN is a different protocol; see paypal-ipn. If both report a payment, both run.

sample:
  method: POST
  header:
    Content-Type: application/json
    Paypal-Transmission-Id: 69cd13f0-WH-9UG43882HX7271132-6E0871324L7949614   # really a UUID; this one changes with the event ID
    Paypal-Transmission-Time: "2016-02-18T20:01:35Z"
    Paypal-Auth-Algo: SHA256withRSA
    Paypal-Cert-Url: https://api.paypal.com/v1/notifications/certs/CERT-360caa42-fca2a594-oncegate
  body: '{"id":"WH-9UG43882HX7271132-6E0871324L7949614","event_version":"1.0","resource_type":"sale","event_type":"PAYMENT.SALE.COMPLETED","resource":{"id":"80021663DE681814L","state":"completed","amount":{"total":"25.00","currency":"USD","details":{"subtotal":"25.00"}},"payment_mode":"INSTANT_TRANSFER","protection_eligibility":"ELIGIBLE","transaction_fee":{"value":"1.03","currency":"USD"},"invoice_number":"1001","custom":"order-1001","billing_agreement_id":"I-BW452GLLEP1G","parent_payment":"PAY-1PA12106FU478450MKRETS4A","create_time":"2024-01-01T10:00:00Z","update_time":"2024-01-01T10:00:00Z","links":[{"href":"https://api.paypal.com/v1/payments/sale/80021663DE681814L","rel":"self","method":"GET"}]},"create_time":"2024-01-01T10:00:00Z","summary":"Payment completed for $ 25.0 USD","links":[{"href":"https://api.paypal.com/v1/notifications/webhooks-events/WH-9UG43882HX7271132-6E0871324L7949614","rel":"self","method":"GET"}]}'
  key: WH-9UG43882HX7271132-6E0871324L7949614

probe:
  description: an event of the type ONCEGATE.TEST, which PayPal does not use
  header:
    Paypal-Transmission-Id: 00000000-WH-oncegate_900000000000001
  body: '{"id":"WH-oncegate_900000000000001","event_version":"1.0","resource_type":"oncegate_test","event_type":"ONCEGATE.TEST","resource":{"id":"ONCEGATE-TEST","state":"oncegate_test"}}'
  event_id: 'oncegate_900000000000001'
