name: contentful
title: Contentful
docs: https://www.contentful.com/developers/docs/webhooks/overview/
payments: false
confidence: medium
tested_against: "npm @contentful/node-apps-toolkit"
sources: [github.com/contentful/node-apps-toolkit src/requests/sign-request.ts]
checked:
  date: "2026-11"
  read: [signature, retries, timeout, statuses]
unconfirmed:
  - whether the documentation promises a stable key

verify:
  hmac: sha256
  header: x-contentful-signature
  signed: "{method}\n{target}\n{listed:x-contentful-signed-headers}\n{body}"
  time: {header: x-contentful-timestamp, unit: ms, tolerance: 5m}
secret:
  what: the space's signing secret of 64 characters
  where: Settings > Webhooks > Settings > Enable request verification; shown once
setup:
  - Enable request verification for the space, then add the webhook.

key:
  # The type is not signed, so a copy with another type must not use up the ID.
  # If the ID is signed, an unsigned type in the key would let a copy run again.
  - first:
      - {const: signed, when: {header: x-contentful-signed-headers, matches: "(?i).*x-contentful-idempotency-key.*"}}
      - {header: X-Contentful-Topic}
    optional: true
  - {header: X-Contentful-Webhook-Name, optional: true}
  - {header: X-Contentful-Idempotency-Key}
key_signed: false
stable_retries: "yes"
stable_resend: none
on_mismatch: reject           # the ID is unsigned, and a real retry has an identical body
tags:
  topic: {header: X-Contentful-Topic}
  entry: {json: /sys/id}

sender_timeout: 30s
retries:
  for: 1m
  schedule: up to 2 retries, about 30 s apart
  final: ["all but 429 and 5xx, and time-outs"]
  disables: unknown
content_types: [application/*+json]
success: [2xx]
changes_on_retry:
  - X-Contentful-Webhook-Request-Attempt, x-contentful-timestamp and x-contentful-signature
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - Contentful does not retry after a timeout, so keep the wait setting well below 30 s.
  - The header with the event key is signed only if x-contentful-signed-headers lists it.
  - Do not use a query string in the webhook URL, because Contentful re-encodes it before signing.

sample:
  method: POST
  header:
    Content-Type: application/vnd.contentful.management.v1+json
    X-Contentful-Topic: ContentManagement.Entry.publish
    X-Contentful-Webhook-Name: shop
    X-Contentful-Idempotency-Key: 984411c33c2bb09cd835ff44e66d74ea65b65247e3640e9698b19f85762b272f
    x-contentful-signed-headers: x-contentful-signed-headers,x-contentful-timestamp
  body: '{"sys":{"type":"Entry","id":"3dMzR7fGqUyxqc8mMMyymg","space":{"sys":{"type":"Link","linkType":"Space","id":"cfx4q9zt2lm8"}},"environment":{"sys":{"type":"Link","linkType":"Environment","id":"master"}},"contentType":{"sys":{"type":"Link","linkType":"ContentType","id":"article"}},"revision":1,"createdAt":"2024-01-01T10:00:00Z","updatedAt":"2024-01-01T10:00:00Z"},"fields":{"title":{"en-US":"Hello"}},"metadata":{"tags":[]}}'
  key: ContentManagement.Entry.publish/shop/984411c33c2bb09cd835ff44e66d74ea65b65247e3640e9698b19f85762b272f

probe:
  description: the topic ContentManagement.Oncegate.test, which Contentful does not use
  header:
    X-Contentful-Topic: 'ContentManagement.Oncegate.test'
    X-Contentful-Webhook-Name: 'oncegate-test'
    X-Contentful-Idempotency-Key: 'oncegate_900000000000001'
  body: '{"sys":{"type":"Oncegate","id":"oncegate-test"}}'
  event_id: 'oncegate_900000000000001'
