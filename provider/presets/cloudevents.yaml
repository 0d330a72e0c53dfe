name: cloudevents
title: CloudEvents over HTTP
docs: https://github.com/cloudevents/spec/blob/main/cloudevents/http-webhook.md
payments: false
confidence: high
sources: [github.com/cloudevents/spec cloudevents/bindings/http-protocol-binding.md, github.com/cloudevents/spec cloudevents/http-webhook.md]
checked:
  date: "2026-11"
  read: [signature, key, statuses]

verify:
  any:
    - {token: true, header: Authorization, format: "Bearer {token}"}
    - {token: true, query: access_token}
secret:
  what: a token of your choice, without the word Bearer
  where: in the producer's settings for the subscription
setup:
  - Have the producer send the token as a bearer token, or as ?access_token=.

key:
  - first: [{header: ce-source}, {json: /source}]
  - first: [{header: ce-id}, {json: /id}]
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay           # producers may change the body on a retry
tags:
  type: {first: [{header: ce-type}, {json: /type}]}

handshakes:
  - name: abuse-protection
    methods: [OPTIONS]
    unsigned: true
    when: {header: WebHook-Request-Origin, present: true}
sender_timeout: 10s
retries:
  for: 24h
  schedule: depends on the producer
  final: ["410", "415"]
  disables: after a 410
success: [2xx]
statuses: {busy: 429}
response: ignored
notes:
  - An ID is unique only within its source, so the key combines both. It does not include the type.
  - A producer should use only one content mode. A source with escaped characters gives different keys in binary and structured mode.
  - 'For batches (application/cloudevents-batch+json), set each: "#" on the route.'
  - The OPTIONS validation request is passed to the app.

sample:
  method: POST
  header: {Content-Type: application/cloudevents+json}
  body: '{"specversion":"1.0","type":"com.example.order","source":"shop","id":"1234-1234-1234","time":"2018-04-05T17:31:00Z","data":{"order":1}}'
  key: shop/1234-1234-1234

probe:
  description: 'an event of the type oncegate.test'
  body: '{"specversion":"1.0","type":"oncegate.test","source":"oncegate","id":"oncegate_900000000000001","time":"2026-01-01T00:00:00Z","data":{}}'
  event_id: 'oncegate_900000000000001'
