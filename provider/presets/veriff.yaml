name: veriff
title: Veriff
docs: https://devdocs.veriff.com/docs/webhooks-guide
payments: false
confidence: medium
sources:
  - https://devdocs.veriff.com/docs/webhooks-guide
  - https://devdocs.veriff.com/docs/decision-webhook
  - https://devdocs.veriff.com/docs/general-faq
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12"
  read: [signature, secret]
unconfirmed:
  - the retry schedule

verify:
  hmac: sha256
  header: X-HMAC-SIGNATURE
secret:
  what: the integration's shared secret key, not its API key
  where: Customer Portal > Integrations > the integration
setup:
  - Enter the route's public URL for decisions and for events.

key:
  - {first: [{json: /verification/code}, {json: /code}]}
  - {json: /verification/decisionTime, optional: true}
  - {first: [{json: /verification/attemptId}, {json: /attemptId}]}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  session: {first: [{json: /verification/id}, {json: /id}]}

sender_timeout: 5s
retries:
  for: 168h
  first: 1h
  schedule: hourly
  disables: unknown
success: ["200"]
response: ignored
notes:
  - id identifies the session, and repeats when a user submits again.
  - Watchlist and other webhooks without a code are verified but not deduplicated.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"status":"success","verification":{"id":"12df6045-3846-3e45-946a-14fa6136d78b","attemptId":"00bca969-b53a-4fad-b065-874d41a7b2b8","code":9001,"status":"approved","vendorData":"user_1001","decisionTime":"2026-03-04T05:06:07.916Z"}}'
  key: "#9001/2026-03-04T05:06:07.916Z/00bca969-b53a-4fad-b065-874d41a7b2b8"

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"id":"oncegate-test","attemptId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","code":0,"action":"oncegate_test"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
