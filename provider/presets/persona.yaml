name: persona
title: Persona
docs: https://docs.withpersona.com/webhooks-best-practices
payments: false
confidence: medium
sources:
  - https://docs.withpersona.com/2022-09-01/webhooks-best-practices/llms.txt
  - https://docs.withpersona.com/v2021-05-14/docs/webhooks
  - https://docs.withpersona.com/2020-05-18/api-reference/webhooks/verification-events/webhook-verification-submitted
checked:
  date: "2026-12"
  read: [signature, key, timeout, statuses, secret]

verify:
  hmac: sha256
  header: Persona-Signature
  list: " "
  format: "t={time},v1={hex}"
  signed: "{time}.{body}"
  time: {unit: s, tolerance: 5m}
secret:
  what: the webhook's secret, wbhsec_...
  where: Dashboard > Webhooks > the webhook
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {json: /data/id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /data/attributes/name}

sender_timeout: 5s
retries:
  schedule: up to 8 attempts, exponential backoff
  disables: unknown
content_types: [application/*+json]
success: ["200", "201", "202", "204"]
changes_on_retry:
  - Persona-Signature and Persona-Webhook-Attempts-Made
response: ignored
notes:
  - The nested inquiry ID is shared by all events of the inquiry.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"data":{"type":"event","id":"evt_APAvuMVuwRQHqSrLSw1ExpJi","attributes":{"name":"inquiry.approved","created-at":"2026-03-04T05:06:07.000Z","payload":{"data":{"type":"inquiry","id":"inq_2CVZ4HyVg7qaboXz2PUHknAn","attributes":{"status":"approved","reference-id":"user_1001"}}}}}}'
  key: evt_APAvuMVuwRQHqSrLSw1ExpJi

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"data":{"type":"event","id":"oncegate_900000000000001","attributes":{"name":"oncegate.test"}}}'
  event_id: oncegate_900000000000001
