name: yoco
title: Yoco
docs: https://developer.yoco.com/online/api-reference/webhooks/accept-events
payments: true
confidence: medium
tested_against: github.com/standard-webhooks/standard-webhooks/libraries
sources: [https://developer.yoco.com/online/api-reference/webhooks/accept-events]
checked:
  date: "2026-12-24"
  read: [retries, timeout, statuses, setup]
unconfirmed:
  - the signature scheme, which was inferred from integrators' code and the retry schedule rather than from Yoco's documentation

verify:
  hmac: sha256
  header: webhook-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: whsec
secret:
  what: the webhook's secret, whsec_...
  where: shown once, in the response to the call that registers it
setup:
  - Register the webhook through the API (POST /api/webhooks).

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  payment: {json: /payload/id}

sender_timeout: 15s
retries:
  for: 28h
  schedule: after 0, 5 s, 5 min, 30 min, 2, 5, 10, 10 h
  disables: unknown
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - One endpoint receives both live and test events. Check the mode in each event.

sample:
  method: POST
  header: {Content-Type: application/json, webhook-id: msg_2Zq8vV1nTtYkq0mF6nE8uXw3bRa}
  body: '{"id":"evt_R9P5Z1dGm2v3","type":"payment.succeeded","createdDate":"2024-01-01T10:00:00Z","payload":{"id":"p_123","amount":5000,"currency":"ZAR","type":"payment","status":"succeeded","mode":"test","createdDate":"2024-01-01T10:00:00Z","metadata":{"checkoutId":"ch_9LVKD8GnAj7f39DFbn4F16bE","order_id":"1001"},"paymentMethodDetails":{"type":"card","card":{"expiryMonth":11,"expiryYear":30,"maskedCard":"************1111","scheme":"visa"}}}}'
  key: msg_2Zq8vV1nTtYkq0mF6nE8uXw3bRa

probe:
  description: an event of the type oncegate.test, which Yoco does not use
  header:
    webhook-id: 'msg_oncegate_900000000000001'
  body: '{"id":"evt_oncegate_test","type":"oncegate.test","createdDate":"2026-01-01T00:00:00Z","payload":{"id":"oncegate_test","amount":0,"currency":"ZAR"}}'
  event_id: 'msg_oncegate_900000000000001'
