name: messagebird
title: MessageBird (legacy)
docs: https://developers.messagebird.com/docs/verify-http-requests
payments: false
confidence: medium
tested_against: "npm messagebird"
sources:
  - github.com/messagebird/go-rest-api
checked:
  date: "2026-12"
  read: [signature, secret]

verify:
  any:
    - jwt: HS256
      header: MessageBird-Signature-JWT
      claims: {issuer: MessageBird, url_sha256: url_hash, body_sha256: payload_hash}
    - jwt: HS384
      header: MessageBird-Signature-JWT
      claims: {issuer: MessageBird, url_sha256: url_hash, body_sha256: payload_hash}
    - jwt: HS512
      header: MessageBird-Signature-JWT
      claims: {issuer: MessageBird, url_sha256: url_hash, body_sha256: payload_hash}
secret:
  what: the signing key, not an API key
  where: Dashboard > Developers > Settings
setup:
  - Create a Conversations webhook with the route's public URL.

key:
  - {json: /type}
  - {json: /message/status}
  - {json: /message/updatedDatetime, optional: true}
  - {json: /message/id}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  type: {json: /type}

handshakes:
  - name: status-report
    methods: [GET]
    when: {method: true, equals: GET}
retries:
  schedule: not known
  disables: unknown
query_fields: ["*"]               # the signature covers the URL
success: [2xx]
response: ignored
notes:
  - "The URL is signed: public_url must be the one that MessageBird calls."
  - SMS status reports use GET and are not deduplicated. Neither are events without a message.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"type":"message.created","conversation":{"id":"2e15efafec384e1c82e9842075e87beb"},"message":{"id":"5f3437fdb8444583aea093a047ac014b","status":"received","content":{"text":"Hello"},"updatedDatetime":"2026-03-04T05:06:07Z"}}'
  key: message.created/received/2026-03-04T05:06:07Z/5f3437fdb8444583aea093a047ac014b

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"type":"oncegate.test","message":{"id":"oncegate_900000000000001","status":"oncegate_test"}}'
  event_id: oncegate_900000000000001
