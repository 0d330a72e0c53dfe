name: webflow
title: Webflow
docs: https://developers.webflow.com/data/docs/working-with-webhooks
payments: false
confidence: medium
tested_against: "npm webflow-api"
sources:
  - github.com/webflow/js-webflow-api src/wrapper/WebhooksClient.ts
  - github.com/hookdeck/webhook-skills
checked:
  date: "2026-12"
  read: [signature, key, retries]

verify:
  hmac: sha256
  header: x-webflow-signature
  signed: "{time}:{body}"
  time: {header: x-webflow-timestamp, unit: ms, tolerance: 5m}
secret:
  what: the webhook's secret key; for a webhook of an OAuth app, its client secret
  where: secretKey in the API's response when the webhook is created
setup:
  - Create the webhook with the route's public URL through the API.

key:
  - {json: /triggerType}
  - first:
      - {json: /payload/id, when: {json: /triggerType, equals: form_submission}}
      - {json: /payload/orderId, when: {json: /triggerType, equals: ecomm_new_order}}
      - {digest: body, when: {json: /payload/lastUpdated, present: true}}
      - {digest: body, when: {json: /payload/publishedOn, present: true}}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  type: {json: /triggerType}

retries:
  for: 30m
  first: 10m
  schedule: 3 retries, 10 min apart
  disables: after repeated failures
success: ["200"]
response: ignored
notes:
  - Webhooks that were created in the dashboard may not be signed, and are rejected then.
  - Order and inventory changes have no timestamp and can repeat with identical bodies, so they are not deduplicated.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"triggerType":"form_submission","payload":{"name":"Contact","siteId":"65427cf400e02b306eaa049c","data":{"email":"buyer@example.com"},"submittedAt":"2026-03-04T05:06:07.117Z","id":"6321ca84df3949bfc6752327"}}'
  key: form_submission/6321ca84df3949bfc6752327

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"triggerType":"oncegate_test","payload":{"id":"oncegate_900000000000001","lastUpdated":"2026-01-01T00:00:00Z"}}'
  event_id: oncegate_900000000000001
