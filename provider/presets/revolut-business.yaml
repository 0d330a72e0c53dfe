name: revolut-business
title: Revolut Business
docs: https://developer.revolut.com/docs/guides/manage-accounts/webhooks/verify-the-payload-signature
payments: true
confidence: medium
tested_against: "published vector"
sources:
  - https://developer.revolut.com/docs/guides/manage-accounts/webhooks/verify-the-payload-signature
  - https://developer.revolut.com/docs/business/webhooks-v-2
  - https://developer.revolut.com/docs/guides/manage-accounts/webhooks/manage-webhooks
checked:
  date: "2026-12-24"
  read: [signature, key, retries, secret]
unconfirmed:
  - whether the body's timestamp stays the same on a retry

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
  - Create a webhook (version 2) with the route's public URL.

key:
  - {json: /event}
  - {json: /timestamp}
  - {json: /data/new_state, optional: true}
  - {json: /data/id}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  event: {json: /event}
  transaction: {json: /data/id}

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
  - data.id identifies the transaction and is shared by several events, so it is not a safe key.
  - Webhooks of version 1 are not signed, and are rejected. Those of Crypto Ramp have no key, and are forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"TransactionStateChanged","timestamp":"2026-03-04T05:06:07.028960Z","data":{"id":"69a7bd3f-51c2-a0e4-8d17-3be2f04c77a1","request_id":"payout-1001","old_state":"pending","new_state":"completed"}}'
  key: TransactionStateChanged/2026-03-04T05:06:07.028960Z/completed/69a7bd3f-51c2-a0e4-8d17-3be2f04c77a1

probe:
  description: an event with the invented type or status OncegateTest
  body: '{"event":"OncegateTest","timestamp":"2026-01-01T00:00:00Z","data":{"id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942"}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
