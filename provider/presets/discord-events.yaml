name: discord-events
title: Discord webhook events
docs: https://discord.com/developers/docs/events/webhook-events
payments: false
confidence: high
tested_against: "npm discord-interactions, github.com/bwmarrin/discordgo (independent)"
sources: [https://discord.com/developers/docs/events/webhook-events]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]

verify:
  ed25519: true
  header: X-Signature-Ed25519
  format: "{hex}"
  signed: "{header:X-Signature-Timestamp}{body}"
  encoding: hex
secret:
  what: the application's public key, in hex
  where: Developer Portal > the application > General Information
setup:
  - Set the endpoint URL under Webhooks, and switch events on. The app must respond to the ping with 204.

key:
  - {digest: body}                # there is no ID; event.timestamp is exact to a microsecond
key_signed: true
stable_retries: unknown
stable_resend: none
tags:
  type: {json: /event/type}

handshakes:
  - name: ping
    when: {json: /type, equals: "0"}
sender_timeout: 3s
retries:
  for: 10m
  schedule: exponential backoff for up to 10 min
  disables: after too many failures
success: ["204"]
response: 204 without a body
inbox_response: {status: 204}
notes:
  - Type 1 means an event here but a ping in Discord interactions, so use separate routes for the two.

sample:
  method: POST
  header: {Content-Type: application/json, X-Signature-Timestamp: "1700000000"}
  body: '{"version":1,"application_id":"1234560123453231555","type":1,"event":{"type":"APPLICATION_AUTHORIZED","timestamp":"2024-10-18T14:42:53.064834","data":{"integration_type":1,"scopes":["applications.commands"],"user":{"id":"302359032612651009","username":"sample"}}}}'
  event_id: "302359032612651009"

probe:
  description: an event of the type ONCEGATE_TEST, which Discord does not use
  body: '{"version":1,"application_id":"0","type":1,"event":{"type":"ONCEGATE_TEST","timestamp":"2026-01-01T00:00:00.000000","data":{"id":"900000000000001"}}}'
  event_id: '900000000000001'
