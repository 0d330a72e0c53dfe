name: viber
title: Viber bots
docs: https://developers.viber.com/docs/api/rest-bot-api/
payments: false
confidence: medium
sources:
  - github.com/Viber/viber-bot-node lib/message/message-validator.js
checked:
  date: "2026-12"
  read: [signature, key, statuses, secret]
unconfirmed:
  - the retry schedule

verify:
  any:
    - hmac: sha256
      header: X-Viber-Content-Signature
    - hmac: sha256
      query: sig
secret:
  what: the bot's authentication token
  where: the bot's admin panel
setup:
  - Call set_webhook with the route's public URL.

key:
  - {json: /event}
  - {first: [{json: /user_id}, {json: /sender/id}, {json: /user/id}], optional: true}
  - {json: /timestamp}
  - {json: /message_token}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  event: {json: /event}

retries:
  for: 2h
  schedule: 10 retries, with increasing delays
  disables: unknown
success: ["200"]
response: may contain the welcome message, for conversation_started
needs_app_response: true
notes:
  - message_token is shared by the delivered and seen events, and by all recipients of a broadcast.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"message","timestamp":1772600767627,"message_token":4912661846655238145,"sender":{"id":"pttm25kSGUo1919sBORWyA"},"message":{"type":"text","text":"Hello"}}'
  key: message/pttm25kSGUo1919sBORWyA/#1772600767627/#4912661846655238145

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"event":"oncegate_test","timestamp":1767225600000,"message_token":900000000000001}'
  event_id: "900000000000001"
