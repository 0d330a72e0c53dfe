name: ebay
title: eBay
docs: https://developer.ebay.com/api-docs/commerce/notification/overview.html
payments: false
confidence: high
tested_against: "npm event-notification-nodejs-sdk"
sources:
  - github.com/eBay/event-notification-nodejs-sdk lib/validator.js
checked:
  date: "2026-12"
  read: [signature, key, secret]
unconfirmed:
  - the 24 h of retries, except for account deletions

params:
  client_id:
    description: the application's client ID (App ID)
    type: text
    required: true
    example: Shop-orders-PRD-1a2b3c4d5-6e7f8a9b
  api_host:
    description: api.ebay.com, or api.sandbox.ebay.com for the sandbox
    type: text
    pattern: api\.(sandbox\.)?ebay\.com
    default: api.ebay.com
    example: api.ebay.com

verify:
  ecdsa: sha1
  header: X-EBAY-SIGNATURE
  format: "{base64}"
  envelope: {kind: json, signature: signature}
  keys:
    url: "https://{param:api_host}/commerce/notification/v1/public_key/{kid}"
    oauth:
      url: "https://{param:api_host}/identity/v1/oauth2/token"
      client_id: "{param:client_id}"
      scope: https://api.ebay.com/oauth/api_scope
    hosts: [api.ebay.com, api.sandbox.ebay.com]
secret:
  what: the application's client secret (Cert ID), with which eBay's keys are fetched; not the verification token
  where: developer.ebay.com > Application Keys
setup:
  - Enter the route's public URL and a verification token as the destination; the app must respond to the challenge.

key:
  - {json: /notification/notificationId}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  topic: {json: /metadata/topic}

handshakes:
  - name: challenge
    methods: [GET]
    unsigned: true
    when: {query: challenge_code, present: true}
sender_timeout: 3s
retries:
  for: 24h
  schedule: until it is acknowledged
  disables: after 24 h without an acknowledgement
  one_event_disables: true
success: ["200", "201", "202", "204"]
changes_on_retry:
  - body fields publishDate and publishAttemptCount, and therefore the signature
response: ignored
notes:
  - eBay uses the same signing keys for all applications, so the app must check that the seller is one of its own.
  - The older Platform Notifications (SOAP) are rejected.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"metadata":{"topic":"MARKETPLACE_ACCOUNT_DELETION","schemaVersion":"1.0","deprecated":false},"notification":{"notificationId":"1c7e4a92-5b3d-4f08-a6e1-92d8c0b7f354_8e2b6d17-c49a-4053-b7f8-3a1d5e9c6027","eventDate":"2026-03-04T05:06:07.462Z","publishDate":"2026-03-04T05:06:07.679Z","publishAttemptCount":1,"data":{"username":"buyer_1001","userId":"q7Xk2mPz9Lw"}}}'
  retry: '{"metadata":{"topic":"MARKETPLACE_ACCOUNT_DELETION","schemaVersion":"1.0","deprecated":false},"notification":{"notificationId":"1c7e4a92-5b3d-4f08-a6e1-92d8c0b7f354_8e2b6d17-c49a-4053-b7f8-3a1d5e9c6027","eventDate":"2026-03-04T05:06:07.462Z","publishDate":"2026-03-04T05:06:07.679Z","publishAttemptCount":2,"data":{"username":"buyer_1001","userId":"q7Xk2mPz9Lw"}}}'
  key: 1c7e4a92-5b3d-4f08-a6e1-92d8c0b7f354_8e2b6d17-c49a-4053-b7f8-3a1d5e9c6027

probe:
  description: an event with the invented type or status ONCEGATE_TEST
  body: '{"metadata":{"topic":"ONCEGATE_TEST"},"notification":{"notificationId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","data":{}}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
