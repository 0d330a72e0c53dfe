name: telnyx
title: Telnyx
docs: https://developers.telnyx.com/docs/development/api-fundamentals/webhooks
payments: false
confidence: high
tested_against: "npm telnyx"
sources:
  - github.com/team-telnyx/telnyx-go lib/webhook_verification.go
  - https://developers.telnyx.com/docs/development/api-fundamentals/webhooks
  - https://developers.telnyx.com/docs/voice/programmable-voice/voice-api-webhooks
  - github.com/team-telnyx/knowledge-base receive-sms-and-mms-messages.md
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]

verify:
  ed25519: true
  header: telnyx-signature-ed25519
  format: "{base64}"
  signed: "{time}|{body}"
  time: {header: telnyx-timestamp, unit: s, tolerance: 5m}
secret:
  what: the account's public key, in base64
  where: Mission Control > Account Settings > Keys & Credentials > Public Key
setup:
  - Enter the route's public URL on the messaging profile or the application, with API version 2.

key:
  - {json: /data/id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
on_missing_key: forward           # link clicks and campaign statuses have no ID
tags:
  type: {json: /data/event_type}

sender_timeout: 2s
retries:
  schedule: for messages, up to 2 retries for each URL; then the failover URL is used
  disables: unknown
query_fields: ["*"]               # apps can set a URL in each API call
success: [2xx]
changes_on_retry:
  - body field meta, the time and the signature
response: ignored
notes:
  - The failover URL receives the same events, so give both routes the same scope.
  - TeXML callbacks are forms, and need another path.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"data":{"record_type":"event","event_type":"message.received","id":"b301ed3f-1490-491f-995f-6e64e69674d4","occurred_at":"2026-03-04T05:06:07.588+00:00","payload":{"id":"84cca175-9755-4859-b67f-4730d7f58aa3","direction":"inbound","from":{"phone_number":"+13125550101"},"to":[{"phone_number":"+17735550102"}],"text":"Hello"}},"meta":{"attempt":1}}'
  retry: '{"data":{"record_type":"event","event_type":"message.received","id":"b301ed3f-1490-491f-995f-6e64e69674d4","occurred_at":"2026-03-04T05:06:07.588+00:00","payload":{"id":"84cca175-9755-4859-b67f-4730d7f58aa3","direction":"inbound","from":{"phone_number":"+13125550101"},"to":[{"phone_number":"+17735550102"}],"text":"Hello"}},"meta":{"attempt":2}}'
  key: b301ed3f-1490-491f-995f-6e64e69674d4

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"data":{"record_type":"event","event_type":"oncegate.test","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","payload":{}}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
