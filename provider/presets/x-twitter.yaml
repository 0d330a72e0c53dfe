name: x-twitter
title: X (Twitter)
docs: https://docs.x.com/x-api/webhooks/introduction
payments: false
confidence: medium
sources:
  - github.com/xdevplatform/docs x-api/webhooks/introduction.mdx
checked:
  date: "2026-12"
  read: [signature, timeout, statuses, secret]

# The app signs any challenge token that it receives. GET requests are therefore checked too, so that
# an attacker cannot submit a forged event as a token to have it signed.
methods: [POST, GET]
verify:
  hmac: sha256
  header: x-twitter-webhooks-signature
  format: "sha256={base64}"
  patterns: {body: '(?s)\s*\{.*', "query:crc_token": ""}
secret:
  what: the app's consumer secret (API key secret)
  where: Developer Console > the app > Keys and tokens
setup:
  - Register the route's public URL, without a port; the app must respond to the challenge.

key:
  - {first: [{json: /for_user_id}, {json: /data/event_uuid}, {json: /data/id}]}
  - {digest: body}   # each activity in it has an ID or a time
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward

handshakes:
  - name: challenge
    methods: [GET]
    unsigned: true
    when: {query: crc_token, matches: "[^{]+"}
    query_fields: [nonce]
sender_timeout: 10s
retries:
  schedule: unknown; you can request a replay
  disables: when the challenge fails
success: ["200"]
response: ignored
notes:
  - X repeats the challenge daily, and stops deliveries if the response is wrong.
  - Anyone who can send an unchecked challenge to the app can make it sign a forged event. The app must respond to challenges only on this route.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"for_user_id":"4337869213","direct_message_events":[{"type":"message_create","id":"954491830116155396","created_timestamp":"1772600767557","message_create":{"sender_id":"3001969357","message_data":{"text":"Hello"}}}]}'
  key: 4337869213/sha256-b3ba9eeda23aec78b5b96860fc36ba12e42d1af209093ca641aa7ecc29b36e7a
  event_id: "954491830116155396"

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"for_user_id":"0","oncegate_test":[{"id":"900000000000001"}]}'
  event_id: "900000000000001"
