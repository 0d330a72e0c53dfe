name: asana
title: Asana
docs: https://developers.asana.com/docs/webhooks-guide
payments: false
confidence: medium
sources:
  - https://developers.asana.com/docs/webhooks-guide
  - https://developers.asana.com/reference/createwebhook
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-11"
  read: [key, timeout]
unconfirmed:
  - that the signature is lower-case hex of HMAC-SHA256 (from receivers' code)
  - whether events are regrouped when a batch is retried
  - the retry schedule

verify:
  hmac: sha256
  header: X-Hook-Signature
secret:
  what: the value of X-Hook-Secret
  where: in the handshake, and in the response to the call that creates the webhook
setup:
  - Give the route a temporary secret, create the webhook through the API (POST /webhooks), then configure the real secret.

key:
  - {digest: body}                # there is no ID; created_at in the events is exact to a millisecond
key_signed: true
stable_retries: unknown
stable_resend: none

handshakes:
  - name: secret                  # this request delivers the secret, so it is unsigned
    unsigned: true
    when: {all: [{header: X-Hook-Secret, present: true}, {header: X-Hook-Signature, present: false}, {json: /events, present: false}, {query: events, present: false}]}
  - name: heartbeat
    when: {all: [{json: /events, present: true}, {json: /events/0, present: false}]}
sender_timeout: 10s
retries:
  for: 24h
  schedule: with increasing delays for 24 h; then the webhook is deleted
  disables: deletes the webhook after 24 h of failures
  one_event_disables: true
success: [2xx]
response: the handshake response must echo X-Hook-Secret

notes:
  - Asana sends the secret to the app in the handshake. Configure the same secret in oncegate.
  - Asana's handshake is unsigned, so anyone can send one to the app.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"events":[{"action":"changed","resource":{"gid":"1200000000001337","resource_type":"task","resource_subtype":"default_task"},"created_at":"2024-01-01T10:00:00.123Z","change":{"field":"name","action":"changed"},"user":{"gid":"1200000000000042","resource_type":"user"},"parent":null}]}'
  event_id: "1200000000001337"

probe:
  description: an event with the action oncegate_test, which Asana does not use
  body: '{"events":[{"action":"oncegate_test","resource":{"gid":"900000000000001","resource_type":"oncegate_test"},"created_at":"2026-01-01T00:00:00.000Z"}]}'
  event_id: '900000000000001'
