name: btcpay
title: BTCPay Server
docs: https://docs.btcpayserver.org/API/Greenfield/v1/#tag/Webhooks
payments: true
confidence: high
tested_against: "vector accepted by btcpayserver/btcpayserver-greenfield-php 60e6be5"
sources:
  - github.com/btcpayserver/btcpayserver BTCPayServer/Plugins/Webhooks/WebhookSender.cs
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - the IDs of test deliveries

verify:
  hmac: sha256
  header: BTCPay-Sig
  format: "sha256={hex}"
secret:
  what: the webhook's secret
  where: the store > Settings > Webhooks
setup:
  - Create a webhook with the route's public URL, and leave automatic redelivery on.

key:
  - {json: /storeId, optional: true}
  - {json: /originalDeliveryId}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
on_missing_key: forward
tags:
  type: {json: /type}
  order: {json: /metadata/orderId}
  invoice: {json: /invoiceId}

sender_timeout: 100s
retries:
  for: 62m
  schedule: after 10 s, 1 min, then 6 times 10 min
  final: ["4xx but 408, 429"]
  disables: unknown
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
changes_on_retry:
  - body fields deliveryId and isRedelivery, and therefore the signature
response: ignored
notes:
  - deliveryId changes on each retry, but originalDeliveryId stays the same.
  - A failing event delays the webhook's later events for up to an hour.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"manuallyMarked":false,"overPaid":false,"deliveryId":"PENf2czGBzTepjzSJdt6Nz","webhookId":"6KQ4EmzqKowRgyBL65TwJg","originalDeliveryId":"PENf2czGBzTepjzSJdt6Nz","isRedelivery":false,"type":"InvoiceSettled","timestamp":1772600767,"storeId":"Fpuu6SqcR5RUF1o3eVjrpTKmNNmZWBd5","invoiceId":"7wVDq9NAnUTSbRLcXkP3mE","metadata":{"orderId":"1001"}}'
  retry: '{"manuallyMarked":false,"overPaid":false,"deliveryId":"Wq8YbR3uJx5LmTn2KdV7Ha","webhookId":"6KQ4EmzqKowRgyBL65TwJg","originalDeliveryId":"PENf2czGBzTepjzSJdt6Nz","isRedelivery":true,"type":"InvoiceSettled","timestamp":1772600767,"storeId":"Fpuu6SqcR5RUF1o3eVjrpTKmNNmZWBd5","invoiceId":"7wVDq9NAnUTSbRLcXkP3mE","metadata":{"orderId":"1001"}}'
  key: Fpuu6SqcR5RUF1o3eVjrpTKmNNmZWBd5/PENf2czGBzTepjzSJdt6Nz

probe:
  description: an event with the invented type or status OncegateTest
  body: '{"deliveryId":"oncegate_900000000000001","originalDeliveryId":"oncegate_900000000000001","isRedelivery":false,"type":"OncegateTest","timestamp":1767225600,"storeId":"oncegate-test"}'
  event_id: oncegate_900000000000001
