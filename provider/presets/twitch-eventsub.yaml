name: twitch-eventsub
title: Twitch EventSub
docs: https://dev.twitch.tv/docs/eventsub/handling-webhook-events/
payments: false
confidence: high
sources:
  - github.com/nicklaw5/helix eventsub.go
  - github.com/twitchdev/twitch-cli internal/events/trigger/forward_event.go
  - https://dev.twitch.tv/docs/eventsub/handling-webhook-events
checked:
  date: "2026-12"
  read: [signature, key, statuses, secret]

verify:
  hmac: sha256
  header: Twitch-Eventsub-Message-Signature
  format: "sha256={hex}"
  signed: "{header:Twitch-Eventsub-Message-Id}{time}{body}"
  time: {header: Twitch-Eventsub-Message-Timestamp, unit: rfc3339, tolerance: 10m}
secret:
  what: a secret of 10 to 100 characters that you choose
  where: set it as transport.secret when a subscription is created
setup:
  - Create each subscription with the route's public URL as its callback, and the same secret.

key:
  - {header: Twitch-Eventsub-Message-Id}
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  type: {json: /subscription/type}

handshakes:
  - name: challenge
    when:
      all:
        - {json: /challenge, present: true}
        - {json: /event, present: false}
retries:
  schedule: not published
  disables: after too many late or failed responses
success: [2xx]
changes_on_retry:
  - Twitch-Eventsub-Message-Retry
response: ignored, except for the challenge
notes:
  - The app must respond to the challenge with only the challenge text.
  - subscription.id is the same for all of a subscription's events.

sample:
  method: POST
  header:
    Content-Type: application/json
    Twitch-Eventsub-Message-Id: befa7b53-d79d-478f-86b9-120f112b044e
    Twitch-Eventsub-Message-Type: notification
  body: '{"subscription":{"id":"3c8e5f21-94ad-4b67-8e02-d1a7c6b59f34","status":"enabled","type":"channel.subscribe","version":"1","condition":{"broadcaster_user_id":"481920"}},"event":{"user_id":"773015","user_login":"viewer","broadcaster_user_id":"481920","tier":"1000","is_gift":false}}'
  key: befa7b53-d79d-478f-86b9-120f112b044e

probe:
  description: an event with the invented type or status oncegate.test
  header:
    Twitch-Eventsub-Message-Id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
    Twitch-Eventsub-Message-Type: oncegate_test
  body: '{"subscription":{"id":"oncegate-test","type":"oncegate.test"},"event":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
