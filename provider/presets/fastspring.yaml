name: fastspring
title: FastSpring
docs: https://developer.fastspring.com/docs/webhooks-overview
payments: true
confidence: high
tested_against: "vector accepted by FastSpring/fastspring-fsBuilds-examples c5f0ebb"
sources:
  - https://developer.fastspring.com/docs/webhooks-overview
  - https://developer.fastspring.com/reference/processed-and-unprocessed-webhook-events
  - https://www.skills.sh/hookdeck/webhook-skills/fastspring-webhooks
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]

verify:
  hmac: sha256
  header: X-FS-Signature
  format: "{base64}"
secret:
  what: the webhook's HMAC SHA256 secret
  where: Developer Tools > Webhooks > Configuration
setup:
  - Add a webhook with the route's public URL and a secret; without one nothing is signed.
  - Make sure that the handler responds with 200 when all events of a delivery are done, and with 5xx otherwise.

each: /events
split_batches: true
key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: "no"
tags:
  type: {json: /events/0/type}

retries:
  for: 168h
  first: 1h
  schedule: after 1, 2, 4 h, three times 6 h, then daily
  disables: unknown
success: ["200", "202"]
unknown_statuses: ["202", 5xx, "-503"]
changes_on_retry:
  - the body may contain newer data and other events
response: a 202 lists the IDs of the processed events, one per line
notes:
  - A 202 means that only some events were processed, so all events in the delivery become unknown and on_unknown applies. Respond with 200 when all are done.
  - A manual resend has a new ID and runs again.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"events":[{"id":"EVJZ4QK7TM5BHXFD2NRW6YC3LA","live":true,"processed":false,"type":"order.completed","created":1772600767000,"data":{"order":"8FqrTAgJRSKSQI3djH90eQ","reference":"SHOP260304-1001-19103","completed":true,"currency":"USD","total":15.0,"account":"FwlUjl4DSkOnZY8OqORkTw","customer":{"email":"buyer@example.com"},"items":[{"product":"pro","quantity":1,"subtotal":15.0}]}}]}'
  key: EVJZ4QK7TM5BHXFD2NRW6YC3LA

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"events":[{"id":"oncegate_900000000000001","live":false,"processed":false,"type":"oncegate.test","created":1767225600000,"data":{}}]}'
  event_id: oncegate_900000000000001
