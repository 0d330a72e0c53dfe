name: pipedrive
title: Pipedrive
docs: https://pipedrive.readme.io/docs/guide-for-webhooks-v2
payments: false
confidence: medium
sources:
  - https://pipedrive.readme.io/docs/guide-for-webhooks-v2
  - https://devcommunity.pipedrive.com/t/troubleshooting-webhook-delivery-and-payload-structure/4964
  - https://www.skills.sh/hookdeck/webhook-skills/pipedrive-webhooks
  - https://pipedrive.readme.io/docs/webhooks-for-apps
  - https://pipedrive.readme.io/docs/guide-for-webhooks
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12-24"
  read: [signature, timeout, secret]
unconfirmed:
  - the retry schedule

verify:
  basic: true
secret:
  what: the HTTP Auth user and password that you chose, as "user:password"
  where: Tools and apps > Webhooks
setup:
  - Create a webhook with the route's public URL, a user and a password.

key:
  - {json: /meta/webhook_id, optional: true}
  - {json: /meta/action}
  - {first: [{json: /meta/entity}, {json: /meta/object}]}
  - {first: [{json: /meta/timestamp_micro}, {json: /meta/timestamp}]}
  - {json: /meta/id}   # identifies the event in version 2, and the object in version 1
key_signed: false
stable_retries: unknown
stable_resend: none
on_missing_key: forward
on_mismatch: replay
tags:
  object: {json: /meta/entity_id}

sender_timeout: 10s
retries:
  for: 183s
  schedule: 3 retries, after 3, 30 and 150 s
  disables: for 30 min after repeated failures; the webhook is deleted after 3 days without a success
success: [2xx]
changes_on_retry:
  - body field meta.attempt, or retry in version 1
response: ignored
notes:
  - An outage of more than three minutes loses events.
  - The secret authenticates the sender, but the body is not signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"meta":{"action":"change","entity":"deal","entity_id":"1001","id":"a7d3f9b2-41c8-4e65-9b07-5f2e8c1d6a34","webhook_id":"284117","timestamp":"2026-03-04T05:06:07.000Z","version":"2.0","attempt":1},"data":{"id":1001,"title":"Shoes","status":"won"},"previous":{"status":"open"}}'
  retry: '{"meta":{"action":"change","entity":"deal","entity_id":"1001","id":"a7d3f9b2-41c8-4e65-9b07-5f2e8c1d6a34","webhook_id":"284117","timestamp":"2026-03-04T05:06:07.000Z","version":"2.0","attempt":2},"data":{"id":1001,"title":"Shoes","status":"won"},"previous":{"status":"open"}}'
  key: 284117/change/deal/2026-03-04T05:06:07.000Z/a7d3f9b2-41c8-4e65-9b07-5f2e8c1d6a34

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"meta":{"action":"oncegate_test","entity":"oncegate","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","timestamp":"2026-01-01T00:00:00Z"},"data":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
