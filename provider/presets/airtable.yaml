name: airtable
title: Airtable
docs: https://airtable.com/developers/web/api/webhooks-overview
payments: false
confidence: high
sources:
  - https://nango.dev/docs/api-integrations/airtable/webhooks
  - https://www.skills.sh/hookdeck/webhook-skills/airtable-webhooks
  - https://support.airtable.com/docs/airtable-webhooks-api-beta-deprecation-notice
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12"
  read: [signature, key, secret]
unconfirmed:
  - the retry schedule
mode: observe
mode_reason: a ping only tells the app to fetch changes, so there is no event to deduplicate

verify:
  hmac: sha256
  header: X-Airtable-Content-MAC
  format: "hmac-sha256={hex}"
  encoding: base64
secret:
  what: macSecretBase64, unchanged
  where: the API's response when the webhook is created, and only then
setup:
  - Create a webhook through the API, with the route's public URL as notificationUrl.

key_signed: true
stable_retries: none
stable_resend: none
tags:
  webhook: {json: /webhook/id}

sender_timeout: 25s
retries:
  for: 24h
  schedule: 13 retries, exponential backoff
  disables: when all attempts have failed
  one_event_disables: true
success: ["200", "204"]
response: ignored
notes:
  - Two concurrent pings fetch the same changes, so the app must lock its cursor.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"base":{"id":"appK7x2Qm9Lw4RtBn"},"webhook":{"id":"achP3v8Yd5Zc1FsHj"},"timestamp":"2026-03-04T05:06:07.663Z"}'
  event_id: P3v8Yd5Zc1FsHj

probe:
  description: a ping for a nonexistent base and webhook
  body: '{"base":{"id":"oncegate-test"},"webhook":{"id":"oncegate_900000000000001"},"timestamp":"2026-01-01T00:00:00Z"}'
  event_id: oncegate_900000000000001
