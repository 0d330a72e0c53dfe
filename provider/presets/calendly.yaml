name: calendly
title: Calendly
docs: https://developer.calendly.com/api-docs/4c305798a61d3-webhook-signatures
payments: false
confidence: medium
tested_against: "published vector (independent)"
sources:
  - https://developer.calendly.com/api-docs/4c305798a61d3-webhook-signatures
  - https://developer.calendly.com/api-docs/overview/webhooks/webhook-timeouts
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether created_at stays the same on a retry

verify:
  hmac: sha256
  header: Calendly-Webhook-Signature
  list: ","
  format: "t={time},v1={hex}"
  signed: "{time}.{body}"
  time: {unit: s, tolerance: 5m}
secret:
  what: the signing key
  where: choose it as the subscription's signing_key; for an OAuth app, it is shown when the app is created
setup:
  - Create the subscription through the API (POST /webhook_subscriptions) with a signing key.

key:
  - {json: /event}
  - {json: /created_at}
  - {json: /payload/uri}
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  event: {json: /event}

sender_timeout: 15s
retries:
  for: 24h
  schedule: exponential backoff for 24 h; then the subscription is disabled
  disables: after 24 h of failures; the subscription must then be recreated
  one_event_disables: true
success: [2xx]
changes_on_retry:
  - Calendly-Webhook-Signature
response: ignored
notes:
  - A subscription that was created without a signing key sends no signature.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"invitee.created","created_at":"2024-01-01T10:00:00.000000Z","created_by":"https://api.calendly.com/users/AAAA","payload":{"uri":"https://api.calendly.com/scheduled_events/BBBB/invitees/CCCC","email":"test@example.com","name":"Jane Doe","status":"active","timezone":"Europe/Berlin","rescheduled":false,"old_invitee":null,"new_invitee":null,"payment":null,"questions_and_answers":[],"tracking":{"utm_source":null,"utm_campaign":null},"cancel_url":"https://calendly.com/cancellations/CCCC","reschedule_url":"https://calendly.com/reschedulings/CCCC","scheduled_event":{"uri":"https://api.calendly.com/scheduled_events/BBBB","name":"First call","status":"active","start_time":"2024-01-08T09:00:00.000000Z","end_time":"2024-01-08T09:30:00.000000Z","event_type":"https://api.calendly.com/event_types/DDDD","location":{"type":"physical","location":"Office"}}}}'

probe:
  description: an event of the type oncegate.test, which Calendly does not use
  body: '{"event":"oncegate.test","created_at":"2026-01-01T00:00:00.000000Z","created_by":"https://api.calendly.com/users/ONCEGATE-TEST","payload":{"uri":"https://api.calendly.com/oncegate/oncegate_900000000000001"}}'
  event_id: 'oncegate_900000000000001'
