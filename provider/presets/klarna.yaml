name: klarna
title: Klarna Network
docs: https://docs.klarna.com/klarna-network-distribution/manage-partners/integration-setup-and-notifications/webhooks/
payments: true
confidence: medium
tested_against: "vector accepted by klarna/sfcc-klarna-payments f617470"
sources:
  - https://docs.klarna.com/api/kn/klarna-notifications-api/
  - https://docs.klarna.com/acquirer/worldpay-test/recommended-integration/webhooks-registration/
  - github.com/klarna/sfcc-klarna-payments cartridges/int_klarna_payments/cartridge/scripts/webhook/webhookHelper.js
checked:
  date: "2026-12-24"
  read: [signature, retries, statuses, secret, setup]
unconfirmed:
  - whether the signature is always hex, as Klarna's plugin expects (base64 is accepted too)
  - whether event_id stays the same

verify:
  any:
    - {hmac: sha256, header: Klarna-Signature, format: "{hex}"}
    - {hmac: sha256, header: Klarna-Signature, format: "{base64}"}
secret:
  what: a signing key; list several during rotation
  where: shown once, in the response to the API's createSigningKey
setup:
  - Create a signing key, then the webhook with that key's ID, through the API or in the Partner Portal.

key:
  - {json: /metadata/webhook_id, optional: true}
  - {json: /metadata/event_id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /metadata/event_type}

sender_timeout: 10s
retries:
  for: 24h
  schedule: after 10 s, 2, 15 min, 3, 6, 12 h
  disables: unknown
success: ["200", "201", "202", "204"]
response: ignored
notes:
  - The push callbacks of Klarna Payments and Checkout are another product, and not signed.
  - Only 200, 201, 202 and 204 count as success.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"metadata":{"event_type":"payment.request.state-change.completed","event_id":"d9f9b1a0-5b1a-4b0e-9d0a-0d8d0f1d3c7a","webhook_id":"krn:partner:global:notification:webhook:120e5b7e","live":false,"event_version":"v2","occurred_at":"2024-01-01T10:00:00Z","subject_account_id":"krn:partner:global:account:test:LWT2XJSE","recipient_account_id":"krn:partner:global:account:test:LWT2XJSE","product_instance_id":"krn:partner:product:payment:ad71bc48"},"payload":{"payment_request_id":"krn:payment:eu1:request:552603c0-fe8b-4ab1-aacb-41d55fafbdb4","payment_request_reference":"order-1001","state":"COMPLETED","previous_state":"IN_PROGRESS","amount":2500,"currency":"EUR"}}'
  key: krn:partner:global:notification:webhook:120e5b7e/d9f9b1a0-5b1a-4b0e-9d0a-0d8d0f1d3c7a

probe:
  description: an event of the type oncegate.test, which Klarna does not use
  body: '{"metadata":{"event_type":"oncegate.test","event_id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","webhook_id":"krn:oncegate:test","live":false},"payload":{}}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
