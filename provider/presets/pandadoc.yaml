name: pandadoc
title: PandaDoc
docs: https://developers.pandadoc.com/docs/webhook-verification
payments: false
confidence: medium
sources:
  - https://developers.pandadoc.com/docs/webhook-verification
  - https://developers.pandadoc.com/docs/webhooks
  - https://hc.pandadoc.com/en/articles/9714966-webhooks
  - https://developers.pandadoc.com/docs/webhook-debugging
checked:
  date: "2026-12-24"
  read: [signature, timeout, statuses, secret]

verify:
  hmac: sha256
  query: signature
secret:
  what: the subscription's shared key
  where: Developer Dashboard > Webhooks > the subscription
setup:
  - Add a webhook with the route's public URL, and choose its events.

each: "#"                         # not split, because apps recognize a retry by its delivery ID
key:
  - {json: /event}
  - {json: /data/status, optional: true}
  - first:   # which recipient has completed
      - {json: /data/action_by/id}
      - {json: /data/action_by/email}
    optional: true
  - {first: [{json: /data/date_modified}, {digest: item}]}
  - {json: /data/id}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward

sender_timeout: 20s
retries:
  schedule: 3 retries (none according to older pages); manual resends for 15 days
  disables: after a 410, or after 7 days of 4xx and 5xx
success: ["200"]
response: ignored
notes:
  - data.id identifies the document and repeats. X-PandaDoc-Webhook-Event-Id is unsigned, so it is not used.
  - The signature is in the URL, so it appears in access logs.

sample:
  method: POST
  target: /pandadoc?signature=@signature@
  header: {Content-Type: application/json}
  body: '[{"event":"document_state_changed","data":{"id":"eHCjisfzWydzJnbqnBbvAj","name":"Contract 1001","status":"document.completed","date_modified":"2026-03-04T05:06:07.090372Z","metadata":{"order_id":"1001"}}}]'
  key: document_state_changed/document.completed/%-/2026-03-04T05:06:07.090372Z/eHCjisfzWydzJnbqnBbvAj

probe:
  description: an event with the invented type or status oncegate_test
  body: '[{"event":"oncegate_test","data":{"id":"oncegate_900000000000001","date_modified":"2026-01-01T00:00:00Z"}}]'
  event_id: oncegate_900000000000001
