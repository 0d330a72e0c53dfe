name: segment
title: Segment
docs: https://segment.com/docs/connections/destinations/catalog/webhooks/
payments: false
confidence: medium
sources:
  - github.com/segmentio/segment-docs src/connections/destinations/catalog/webhooks/index.md
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, secret]

verify:
  hmac: sha1
  header: X-Signature
secret:
  what: the shared secret, which you choose
  where: the destination's settings
setup:
  - Add a Webhooks destination with the route's public URL and a shared secret, and leave batching off.

key:
  - {json: /messageId}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
on_missing_key: forward
tags:
  event: {json: /event}

sender_timeout: 5s
retries:
  for: 4h
  schedule: exponential backoff, after timeouts and 5xx
  final: ["4xx but 429"]
  disables: unknown
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - Batches are rejected. Segment signs only the first event of a batch, so an attacker could add others.
  - Deletions, and mappings that leave messageId out, are forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"type":"track","event":"Order Completed","messageId":"022bb90c-bbac-11e4-8dfc-aa07a5b093db","userId":"user_1001","properties":{"order_id":"order-1001","total":27.5,"currency":"USD"},"timestamp":"2026-03-04T05:06:07.387Z"}'
  key: 022bb90c-bbac-11e4-8dfc-aa07a5b093db

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"type":"oncegate_test","messageId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
