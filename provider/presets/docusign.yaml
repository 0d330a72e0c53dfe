name: docusign
title: DocuSign Connect
docs: https://developers.docusign.com/platform/webhooks/connect/
payments: false
confidence: low
sources:
  - https://www.docusign.com/blog/developers/the-trenches-troubleshooting-docusign-connect
  - github.com/hookdeck/webhook-skills providers/docusign.yaml (the retries; second-hand)
checked:
  date: "2026-11"
  read: [signature]
unconfirmed:
  - the body fields that make up the key, and whether generatedDateTime stays the same when a message is published again
  - the retry schedule

verify:
  hmac: sha256
  header: X-DocuSign-Signature-*  # one numbered header per key
  format: "{base64}"
secret:
  what: a Connect key, as text although it looks like base64
  where: Admin > Connect > Connect Keys; shown once
setup:
  - Add a configuration in the format REST v2.1 with Include HMAC Signature and Require Acknowledgement.

key:
  - {json: /configurationId, as: text, optional: true}
  - {json: /event}
  - {json: /data/recipientId, as: text, optional: true}
  - {json: /generatedDateTime}
  - {first: [{json: /data/envelopeId}, {json: /data/templateId}]}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
on_missing_key: forward           # events without an envelope or template, such as clickwraps
tags:
  envelope: {json: /data/envelopeId}
  event: {json: /event}

sender_timeout: 60s
retries:
  for: 360h
  schedule: exponential backoff for 15 days; only with Require Acknowledgement on
  disables: unknown
success: ["200"]
changes_on_retry:
  - body field retryCount, and therefore the signature
response: ignored
notes:
  - "Retries need Require Acknowledgement. If you leave it off, set on_store_outage: forward and on_overload: forward on the route."
  - envelopeId alone would merge sent, delivered and completed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"envelope-completed","apiVersion":"v2.1","configurationId":10462735,"retryCount":0,"generatedDateTime":"2024-01-01T10:00:00.0000000Z","data":{"accountId":"18b4799a-b53a-4475-ba4d-b5b4b8a97604","envelopeId":"ef44a5c3-b3a4-4d0c-9a3a-9c2f0a4d2f0e","userId":"7c2f0a4d-2f0e-4d0c-9a3a-b5b4b8a97604","envelopeSummary":{"status":"completed","emailSubject":"Contract 1001","completedDateTime":"2024-01-01T10:00:00Z","recipients":{"signers":[{"recipientId":"1","name":"Jane Doe","email":"jane@example.com","status":"completed","signedDateTime":"2024-01-01T10:00:00Z"}]}}},"uri":"/restapi/v2.1/accounts/18b4799a-b53a-4475-ba4d-b5b4b8a97604/envelopes/ef44a5c3-b3a4-4d0c-9a3a-9c2f0a4d2f0e"}'
  retry: '{"event":"envelope-completed","apiVersion":"v2.1","configurationId":10462735,"retryCount":1,"generatedDateTime":"2024-01-01T10:00:00.0000000Z","data":{"accountId":"18b4799a-b53a-4475-ba4d-b5b4b8a97604","envelopeId":"ef44a5c3-b3a4-4d0c-9a3a-9c2f0a4d2f0e","userId":"7c2f0a4d-2f0e-4d0c-9a3a-b5b4b8a97604","envelopeSummary":{"status":"completed","emailSubject":"Contract 1001","completedDateTime":"2024-01-01T10:00:00Z","recipients":{"signers":[{"recipientId":"1","name":"Jane Doe","email":"jane@example.com","status":"completed","signedDateTime":"2024-01-01T10:00:00Z"}]}}},"uri":"/restapi/v2.1/accounts/18b4799a-b53a-4475-ba4d-b5b4b8a97604/envelopes/ef44a5c3-b3a4-4d0c-9a3a-9c2f0a4d2f0e"}'

probe:
  description: the event oncegate-test, which DocuSign does not use
  body: '{"event":"oncegate-test","apiVersion":"v2.1","configurationId":0,"retryCount":0,"generatedDateTime":"2026-01-01T00:00:00.0000000Z","data":{"accountId":"00000000-0000-0000-0000-000000000000","envelopeId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942"}}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
