name: phonepe
title: PhonePe
docs: https://developer.phonepe.com/payment-gateway/website-integration/standard-checkout/api-integration/api-reference/webhook
payments: true
confidence: medium
tested_against: "npm @phonepe-pg/pg-sdk-node"
sources:
  - https://developer.phonepe.com/v1/docs/handling-webhooks
  - https://developer.phonepe.com/v1/reference/handling-webhooks-standard-checkout
  - https://developer.phonepe.com/payment-gateway/enach/subscription-setup/webhook-handling
  - npm @phonepe-pg/pg-sdk-node
checked:
  date: "2026-12-24"
  read: [signature, key, timeout, statuses]
unconfirmed:
  - the signature scheme of the HMAC authentication type (x-phonepe-checksum-signature)

verify:
  any:
    - hash: sha256
      header: Authorization
      signed: "{secret}"
    - hash: sha256
      header: Authorization
      format: "SHA256 {hex}"
      signed: "{secret}"
secret:
  what: the webhook's user name and password, as "user:password"
  where: Business dashboard > Developer Settings > Webhook
setup:
  - Create a webhook with the route's public URL, of the authentication type SHA, with a user name and a password.

key:
  - {first: [{json: /event}, {json: /type}]}
  - {json: /payload/state}
  - {digest: body, optional: true, when: {json: /payload/state, equals: PENDING}}   # distinguishes failed payment attempts on an open order
  - {json: /payload/paymentDetails/0/transactionId, optional: true}
  - first:
      - {json: /payload/refundId}
      - {json: /payload/merchantRefundId}
      - {json: /payload/orderId}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  event: {json: /event}
  order: {first: [{json: /payload/merchantOrderId}, {json: /payload/originalMerchantOrderId}]}

sender_timeout: 3s
retries:
  schedule: not known
  disables: unknown
success: [2xx]
response: ignored
notes:
  - The header is the same for every delivery; the body is not signed. Ask the status API before you ship.
  - Webhooks of the authentication type HMAC, and the old callbacks with X-VERIFY, are rejected.
  - A subscription's change of state can repeat and has no ID; it is forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"checkout.order.completed","payload":{"orderId":"OMO2603041036071234567890","merchantId":"SHOPONLINE","merchantOrderId":"order-1001","state":"COMPLETED","amount":49900,"expireAt":1772601967000,"paymentDetails":[{"paymentMode":"UPI_QR","transactionId":"OM2603041036079876543210","timestamp":1772600767000,"amount":49900,"state":"COMPLETED"}]}}'
  key: checkout.order.completed/COMPLETED/%-/OM2603041036079876543210/OMO2603041036071234567890

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"event":"oncegate.test","payload":{"orderId":"oncegate_900000000000001","state":"ONCEGATE_TEST","amount":0}}'
  event_id: oncegate_900000000000001
