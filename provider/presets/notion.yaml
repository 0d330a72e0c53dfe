name: notion
title: Notion
docs: https://developers.notion.com/reference/webhooks
payments: false
confidence: medium
tested_against: "npm @notionhq/client"
sources:
  - github.com/makenotion/notion-sdk-js src/webhooks.ts
  - github.com/triggerdotdev/trigger.dev
checked:
  date: "2026-12"
  read: [signature, key, secret]

verify:
  hmac: sha256
  header: X-Notion-Signature
  format: "sha256={hex}"
secret:
  what: the verification token, secret_...
  where: the body of the first request to the URL; the app must log it
setup:
  - Start with a temporary secret and create the subscription with the route's public URL. Then configure the token that Notion sends.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  object: {json: /entity/id}

handshakes:
  - name: verification
    unsigned: true
    when:
      all:
        - {json: /verification_token, present: true}
        - {json: /type, present: false}
        - {query: type, present: false}
        - {json: /entity, present: false}
        - {query: entity, present: false}
        - {json: /data, present: false}
        - {query: data, present: false}
retries:
  for: 24h
  schedule: up to 8 attempts, exponential backoff
  disables: unknown
success: [2xx]
changes_on_retry:
  - body field attempt_number, and therefore the signature
response: ignored
notes:
  - Anyone can send a verification token. Use a token only if Notion accepts it when you paste it back.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"367cba44-b6f3-4c92-81e7-6a2e9659efd4","timestamp":"2026-03-04T05:06:07.285Z","type":"page.created","attempt_number":1,"entity":{"id":"153104cd-477e-809d-8dc4-ff2d96ae3090","type":"page"},"data":{}}'
  retry: '{"id":"367cba44-b6f3-4c92-81e7-6a2e9659efd4","timestamp":"2026-03-04T05:06:07.285Z","type":"page.created","attempt_number":2,"entity":{"id":"153104cd-477e-809d-8dc4-ff2d96ae3090","type":"page"},"data":{}}'
  key: 367cba44-b6f3-4c92-81e7-6a2e9659efd4

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","type":"oncegate.test","data":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
