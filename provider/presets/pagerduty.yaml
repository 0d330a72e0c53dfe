name: pagerduty
title: PagerDuty v3
docs: https://developer.pagerduty.com/docs/webhooks-overview
payments: false
confidence: high
tested_against: github.com/PagerDuty/go-pagerduty
sources: [github.com/PagerDuty/developer-docs docs/webhooks/02-Behavior.md, github.com/PagerDuty/go-pagerduty webhookv3]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]

verify:
  hmac: sha256
  header: X-PagerDuty-Signature
  list: ","
  format: "v1={hex}"
secret:
  what: the subscription's secret
  where: Integrations > Generic Webhooks (v3); shown once, when it is created
setup:
  - Create a v3 webhook subscription.

key:
  - {json: /event/id}
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  type: {json: /event/event_type}
  incident: {json: /event/data/id}

handshakes:
  - name: ping
    when: {json: /event/event_type, equals: pagey.ping}
sender_timeout: 5s
retries:
  for: 20m
  schedule: 4 retries, exponential backoff
  final: ["4xx but 429"]
  disables: for 24 h after 3 dropped events in a row
success: [2xx]
# Any 4xx except 429 drops the event, and three dropped events in a row disable the webhook.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
max_body: 2MiB
response: ignored
notes:
  - If the app responds with a 4xx, PagerDuty drops the event immediately.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":{"id":"01BWDWL3NYY7LUFPZCC28QUCMK","event_type":"incident.triggered","resource_type":"incident","occurred_at":"2024-01-01T10:00:00.000Z","data":{"id":"PGR0VU2","type":"incident","html_url":"https://shop.pagerduty.com/incidents/PGR0VU2","number":2,"status":"triggered","incident_key":"d3640fbd41094207","created_at":"2024-01-01T10:00:00Z","title":"CPU is high","urgency":"high","priority":null,"service":{"id":"PF9KMXH","type":"service_reference","summary":"Shop"},"assignees":[{"id":"PLH1HKV","type":"user_reference","summary":"Jane Doe"}],"escalation_policy":{"id":"PUS0KTE","type":"escalation_policy_reference"},"teams":[]},"agent":{"id":"PLH1HKV","type":"user_reference","summary":"Jane Doe"},"client":null}}'
  key: 01BWDWL3NYY7LUFPZCC28QUCMK

probe:
  description: PagerDuty's pagey.ping event, with an invented ID
  body: '{"event":{"id":"oncegate_900000000000001","event_type":"pagey.ping","resource_type":"pagey","occurred_at":"2026-01-01T00:00:00.000Z","data":{"message":"oncegate test","type":"ping"}}}'
  event_id: 'oncegate_900000000000001'
