name: revolut-merchant
title: Revolut Merchant
docs: https://developer.revolut.com/docs/guides/merchant/monitor-and-observe/webhooks/verify-the-payload-signature
payments: true
confidence: medium
tested_against: "like revolut-business"
sources:
  - https://developer.revolut.com/docs/guides/merchant/monitor-and-observe/webhooks/verify-the-payload-signature
  - https://developer.revolut.com/docs/api/merchant/operations/webhook-webhook-event
  - https://www.skills.sh/hookdeck/webhook-skills/revolut-webhooks
  - https://developer.revolut.com/docs/guides/accept-payments/tutorials/work-with-webhooks/using-webhooks
checked:
  date: "2026-12-24"
  read: [signature, key, retries, secret]
unconfirmed:
  - the fields of payouts and disputes

verify:
  hmac: sha256
  header: Revolut-Signature
  list: ","
  format: "v1={hex}"
  signed: "v1.{time}.{body}"
  time: {header: Revolut-Request-Timestamp, unit: ms, tolerance: 5m}
secret:
  what: the webhook's signing secret, wsk_...
  where: signing_secret in the API's response when the webhook is created or retrieved
setup:
  - Create a webhook with the route's public URL through the Merchant API.

key:
  - {json: /event}
  - first:   # only events that occur once per object
      - {json: /order_id, when: {json: /event, in: [ORDER_COMPLETED, ORDER_AUTHORISED, ORDER_CANCELLED, ORDER_FAILED]}}
      - {json: /payout_id, when: {json: /event, in: [PAYOUT_INITIATED, PAYOUT_COMPLETED, PAYOUT_FAILED]}}
      - {json: /dispute_id, when: {json: /event, in: [DISPUTE_WON, DISPUTE_LOST]}}
key_signed: true
stable_retries: "yes"
stable_resend: none
on_missing_key: forward
tags:
  event: {json: /event}
  order: {json: /merchant_order_ext_ref}

retries:
  for: 30m
  first: 10m
  schedule: 3 retries, 10 min apart
  disables: unknown
success: [2xx]
changes_on_retry:
  - Revolut-Request-Timestamp and Revolut-Signature
response: ignored
notes:
  - There is no event ID. Events that can repeat for an object (ORDER_PAYMENT_DECLINED, SUBSCRIPTION_OVERDUE) have identical bodies, so they are verified but not deduplicated.
  - An outage of more than half an hour loses events.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"ORDER_COMPLETED","order_id":"6634c172-3398-ac93-aee9-50de0282e3ac","merchant_order_ext_ref":"order-1001"}'
  key: ORDER_COMPLETED/6634c172-3398-ac93-aee9-50de0282e3ac

probe:
  description: the start of a nonexistent payout
  body: '{"event":"PAYOUT_INITIATED","payout_id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","merchant_order_ext_ref":"oncegate-test"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
