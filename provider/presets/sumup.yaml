name: sumup
title: SumUp
docs: https://developer.sumup.com/online-payments/webhooks
payments: true
confidence: high
sources:
  - https://developer.sumup.com/online-payments/webhooks
  - https://developer.sumup.com/docs/online-payments/introduction/webhooks/
  - https://developer.sumup.com/webhook-docs/events
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses]
unconfirmed:
  - whether the newer webhooks can be signed

verify:
  token: true
  query: token
secret:
  what: a long random token that you choose; deliveries are not signed
  where: add it to the webhook's URL as ?token=...
setup:
  - Use the route's public URL with ?token=... as a checkout's return_url.

key:
  - {json: /event_type}
  - {json: /timestamp}   # CHECKOUT_STATUS_CHANGED has none, and so no key
  - {json: /id}
key_signed: false
stable_retries: unknown
stable_resend: none
on_missing_key: forward
on_mismatch: replay
tags:
  type: {json: /event_type}

retries:
  for: 146m
  schedule: after 1, 5, 20 min and 2 h
  disables: unknown
success: [2xx]
response: should be empty
notes:
  - CHECKOUT_STATUS_CHANGED has only the checkout ID and is identical for each change, so it is not deduplicated.
  - "Nothing is signed: ask the API for the checkout before you ship."

sample:
  method: POST
  target: /sumup?token=@signature@
  header: {Content-Type: application/json}
  body: '{"id":"4f1b9c2e-8a57-4d36-b0e9-72c5d3a81f60","event_type":"solo.transaction.updated","payload":{"client_transaction_id":"a3e7d1c4-5b92-4f08-9c6d-e41f7b20a853","merchant_code":"MC7K2P9X","status":"successful"},"timestamp":"2026-03-04T05:06:07Z"}'
  key: solo.transaction.updated/2026-03-04T05:06:07Z/4f1b9c2e-8a57-4d36-b0e9-72c5d3a81f60

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","event_type":"oncegate.test","payload":{},"timestamp":"2026-01-01T00:00:00Z"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
