name: sanity
title: Sanity
docs: https://www.sanity.io/docs/webhooks
payments: false
confidence: medium
tested_against: "npm @sanity/webhook"
sources:
  - github.com/sanity-io/webhook-toolkit src/signature.ts
  - https://www.sanity.io/docs/changelog/50ec6abf-fe0c-475b-ae72-314148860132.md
checked:
  date: "2026-12-24"
  read: [signature, retries, statuses]

verify:
  any:
    - hmac: sha256
      header: sanity-webhook-signature
      list: ","
      format: "t={time},v1={base64url}"
      signed: "{time}.{body}"
      time: {unit: ms, tolerance: 0s}
    - hmac: sha256
      header: sanity-webhook-signature
      list: " "
      format: "t={time} v1={base64url}"
      signed: "{time}.{body}"
      time: {unit: ms, tolerance: 0s}
secret:
  what: the webhook's secret, which you choose
  where: sanity.io/manage > the project > API > Webhooks
setup:
  - Add a webhook with the route's public URL and a secret; without one nothing is signed.

key:
  - {header: idempotency-key}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  document: {json: /_id}

sender_timeout: 30s
retries:
  for: 1m
  schedule: 2 retries, 30 s apart, after 429 and 5xx
  final: ["4xx but 429"]
  disables: unknown
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - The body is your own projection and can be identical for two changes, so the event key comes from a header.

sample:
  method: POST
  header:
    Content-Type: application/json
    idempotency-key: 5a9d3e72-c14b-4f86-9e20-b7d6a1c8f345
  body: '{"_id":"product-shoes","_type":"product","_rev":"Kq7ZxT2mW9pLc4Vb","_updatedAt":"2026-03-04T05:06:07Z","title":"Shoes"}'
  key: 5a9d3e72-c14b-4f86-9e20-b7d6a1c8f345

probe:
  description: a document of the invented type oncegate.test
  header:
    idempotency-key: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
  body: '{"_id":"oncegate-test","_type":"oncegate.test"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
