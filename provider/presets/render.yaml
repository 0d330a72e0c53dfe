name: render
title: Render
docs: https://render.com/docs/webhooks
payments: false
confidence: low
tested_against: "github.com/standard-webhooks/standard-webhooks/libraries"
sources:
  - https://render.com/docs/webhooks (a copy of it)
checked:
  date: "2026-12-24"
  read: [retries, timeout, statuses]
unconfirmed:
  - the details of signature and key, which are taken from Standard Webhooks

verify:
  hmac: sha256
  header: webhook-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: whsec
secret:
  what: the webhook's signing secret, whsec_...
  where: Dashboard > Integrations > Webhooks
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {header: webhook-id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}

sender_timeout: 15s
retries:
  for: 33h
  schedule: 8 attempts, exponential backoff
  disables: when all attempts of an event have failed
  one_event_disables: true
success: [2xx]
changes_on_retry:
  - webhook-timestamp and webhook-signature (each retry is re-signed)
response: ignored
notes:
  - The body only names the event; the app must fetch its details.

sample:
  method: POST
  header:
    Content-Type: application/json
    webhook-id: evt-cuuuses015js70180jk0
  body: '{"type":"deploy_ended","timestamp":"2026-03-04T05:06:07.168Z","data":{"id":"evt-cuuuses015js70180jk0","serviceId":"srv-cukouhrtq21c73e9scng","status":"succeeded"}}'
  key: evt-cuuuses015js70180jk0

probe:
  description: an event with the invented type or status oncegate.test
  header:
    webhook-id: oncegate_900000000000001
  body: '{"type":"oncegate.test","timestamp":"2026-01-01T00:00:00Z","data":{}}'
  event_id: oncegate_900000000000001
