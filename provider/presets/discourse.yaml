name: discourse
title: Discourse
docs: https://meta.discourse.org/t/configure-webhooks/49045
payments: false
confidence: high
sources:
  - github.com/discourse/discourse app/jobs/regular/emit_web_hook_event.rb
  - github.com/discourse/discourse app/services/web_hook_emitter.rb
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses, secret]
mode: observe
mode_reason: each retry has a new X-Discourse-Event-Id, and different events can have identical bodies, so there is no safe key

verify:
  hmac: sha256
  header: X-Discourse-Event-Signature
  format: "sha256={hex}"
secret:
  what: the webhook's secret, which you choose
  where: Admin > API > Webhooks
setup:
  - Add a webhook with the route's public URL and a secret; without one nothing is signed.

key_signed: false
stable_retries: "no"
stable_resend: "no"
tags:
  event: {header: X-Discourse-Event}

sender_timeout: 20s
retries:
  for: 156m
  schedule: 4 retries, after 1, 5, 25 and 125 min, if retry_web_hook_events is on
  disables: when the last attempt gets 404 or 410
content_types: [application/x-www-form-urlencoded]   # an option that leaves the body as JSON
success: [2xx]
response: ignored
notes:
  - "Retries are off by default. If you enforce the route and leave retry_web_hook_events off, set on_store_outage: forward and on_overload: forward on the route."

sample:
  method: POST
  header:
    Content-Type: application/json
    X-Discourse-Event: post_created
  body: '{"post":{"id":48213,"topic_id":9120,"username":"reader","post_number":2,"created_at":"2026-03-04T05:06:07.000Z"}}'
  event_id: "48213"

probe:
  description: an event with the invented type or status oncegate_test
  header:
    X-Discourse-Event: oncegate_test
  body: '{"oncegate_test":{"id":"oncegate_900000000000001"}}'
  event_id: oncegate_900000000000001
