name: eventbridge-api-destination
title: Amazon EventBridge API destinations
docs: https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-api-destinations.html
payments: false
confidence: medium
sources:
  - https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-rule-retry-policy.html
  - https://docs.amazonaws.cn/en_us/eventbridge/latest/userguide/eb-api-destinations
checked:
  date: "2026-12"
  read: [signature, key, retries, secret]

verify:
  any:
    - basic: true
    - token: true
      header: X-Api-Key
secret:
  what: '"user:password" of the connection, or its API key, named X-Api-Key'
  where: EventBridge > Connections; you choose it
setup:
  - Create an API destination with the route's public URL, and send it the matched event without an input transformer.

key:
  - {json: /source}
  - {json: /id}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  type: {json: /detail-type}

sender_timeout: 5s
retries:
  for: 24h
  schedule: up to 185 attempts, exponential backoff
  final: ["4xx but 401, 407, 409, 429"]
  disables: unknown
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - If an input transformer removes source and id, the event is forwarded without deduplication.
  - The secret authenticates the sender, but the body is not signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"version":"0","id":"6a7e8feb-b491-4cf7-a9f1-bf3703467718","detail-type":"Order Paid","source":"shop.orders","account":"111122223333","time":"2026-03-04T05:06:07Z","region":"eu-west-1","resources":[],"detail":{"order_id":"order-1001"}}'
  key: shop.orders/6a7e8feb-b491-4cf7-a9f1-bf3703467718

probe:
  description: an event of the type oncegate.test, without details
  body: '{"version":"0","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","detail-type":"oncegate.test","source":"oncegate","detail":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
