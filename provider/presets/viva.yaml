name: viva
title: Viva
docs: https://developer.viva.com/webhooks-for-payments
payments: true
confidence: medium
sources:
  - https://developer.viva.com/webhooks-for-payments
  - https://developer.viva.com/webhooks-for-payments/setting-up-webhooks/
  - https://developer.viva.com/webhooks-for-payments/account-verification-status-changed
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses]
unconfirmed:
  - whether MessageId stays the same on a retry; payment keys do not use it

verify:
  token: true
  query: token
secret:
  what: a long random token that you choose; deliveries are not signed
  where: add it to the webhook's URL as ?token=...
setup:
  - Under Settings > API Access > Webhooks, add the route's public URL with ?token=... The app must respond to the verification GET with its key.

key:
  - {json: /EventTypeId}
  - {json: /EventData/StatusId, optional: true}
  - first:   # a transaction is paid, reversed or failed once
      - {json: /EventData/TransactionId, when: {json: /EventTypeId, in: ["1796", "1797", "1798"]}}
      - {json: /MessageId}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  type: {json: /EventTypeId}
  order: {json: /EventData/OrderCode}

handshakes:
  - name: verification
    methods: [GET]
    when: {method: true, equals: GET}
retries:
  for: 23h
  first: 1h
  schedule: hourly, 24 attempts in all
  disables: unknown
success: [2xx]
changes_on_retry:
  - body fields RetryCount and RetryDelay
response: ignored
notes:
  - "Viva signs nothing: retrieve the transaction before you ship."
  - The token is in the URL, so it appears in access logs.

sample:
  method: POST
  target: /viva?token=@signature@
  header: {Content-Type: application/json}
  body: '{"EventData":{"TransactionId":"997ab1e3-e6ce-45c9-970d-4d902f27ce71","OrderCode":2271655739472609,"StatusId":"F","Amount":30.0,"CurrencyCode":"978","MerchantTrns":"order-1001","Email":"buyer@example.com"},"Created":"2026-03-04T05:06:07.8496643Z","EventTypeId":1796,"RetryCount":0,"MessageId":"e8b09fc2-d4a4-43fc-8a24-fa1c9280746c","MessageTypeId":512}'
  retry: '{"EventData":{"TransactionId":"997ab1e3-e6ce-45c9-970d-4d902f27ce71","OrderCode":2271655739472609,"StatusId":"F","Amount":30.0,"CurrencyCode":"978","MerchantTrns":"order-1001","Email":"buyer@example.com"},"Created":"2026-03-04T05:06:07.8496643Z","EventTypeId":1796,"RetryCount":1,"MessageId":"e8b09fc2-d4a4-43fc-8a24-fa1c9280746c","MessageTypeId":512}'
  key: "#1796/F/997ab1e3-e6ce-45c9-970d-4d902f27ce71"

probe:
  description: an event of the type 0, which Viva does not use
  body: '{"EventData":{"MerchantTrns":"oncegate-test"},"Created":"2026-01-01T00:00:00Z","EventTypeId":0,"MessageId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
