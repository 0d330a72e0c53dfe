name: monday
title: monday.com
docs: https://developer.monday.com/api-reference/docs/webhooks
payments: false
confidence: medium
sources:
  - https://developer.monday.com/api-reference/docs/webhooks
  - https://developer.monday.com/apps/docs/advanced-concepts
  - github.com/hookdeck/webhook-samples
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12"
  read: [signature, secret]
unconfirmed:
  - whether triggerUuid stays the same on a retry
  - the retry schedule

verify:
  any:
    - jwt: HS256
      header: Authorization
      claims: {}
    - token: true
      query: token
secret:
  what: the app's signing secret or, for a webhook created on a board, a long random token that you choose
  where: Developer Center > the app > General; add your own token to the URL as ?token=...
setup:
  - Create a webhook with the route's public URL; the app must echo the challenge.

key:
  - {json: /event/subscriptionId, optional: true}
  - {json: /event/type}
  - {json: /event/triggerUuid}
key_signed: false
stable_retries: unknown
stable_resend: none
on_missing_key: forward
on_mismatch: replay
tags:
  type: {json: /event/type}
  item: {json: /event/pulseId}

handshakes:
  - name: challenge
    unsigned: true
    when:
      all:
        - {json: /challenge, present: true}
        - {json: /event, present: false}
        - {query: event, present: false}
        - {json: /data, present: false}
        - {query: data, present: false}
        - {json: /payload, present: false}
        - {query: payload, present: false}
retries:
  for: 30m
  schedule: once a minute
  disables: unknown
success: ["200"]
response: ignored, except for the challenge
notes:
  - Webhooks created on a board or with a personal token have no Authorization header, so they need ?token= in the URL.
  - The token authenticates the sender, but the body is not signed.
  - An app's lifecycle events are signed with its client secret, and are forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":{"app":"monday","type":"create_pulse","userId":9603417,"boardId":1771812698,"pulseId":1772099344,"pulseName":"Order 1001","triggerTime":"2026-03-04T05:06:07.210Z","subscriptionId":73759690,"triggerUuid":"b5ed2e17c530f43668de130142445cba"}}'
  key: "#73759690/create_pulse/b5ed2e17c530f43668de130142445cba"

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"event":{"type":"oncegate_test","triggerUuid":"oncegate_900000000000001"}}'
  event_id: oncegate_900000000000001
