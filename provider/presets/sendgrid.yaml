name: sendgrid
title: Twilio SendGrid events
docs: https://www.twilio.com/docs/sendgrid/for-developers/tracking-events/getting-started-event-webhook-security-features
payments: false
confidence: medium
tested_against: github.com/sendgrid/sendgrid-go
sources:
  - github.com/sendgrid/sendgrid-go helpers/eventwebhook
  - https://github.com/sendgrid/docs/issues/2933
  - github.com/sendgrid/docs (the retries)
checked:
  date: "2026-11"
  read: [signature, key, retries]
unconfirmed:
  - how long SendGrid waits
  - one report of duplicates that had a new sg_event_id each (github.com/sendgrid/sendgrid-nodejs/issues/1435)

verify:
  ecdsa: sha256
  header: X-Twilio-Email-Event-Webhook-Signature
  format: "{base64}"
  signed: "{time}{body}"
  time: {header: X-Twilio-Email-Event-Webhook-Timestamp, unit: s, tolerance: 0s}
  encoding: base64                # the public key as the dashboard shows it
secret:
  what: the verification key, which is public, in base64
  where: Settings > Mail Settings > Event Webhooks > the webhook
setup:
  - Create the webhook with signature verification on; the key is shown once it is saved.

each: "#"                         # not split, because only SendGrid can sign
key:
  - first:
      - {json: /sg_event_id}
      - {digest: item, when: {json: /event, matches: ".*subscribe"}}   # these event types have been seen without an ID
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  event: {json: /0/event}

sender_timeout: 10s
retries:
  for: 24h
  schedule: repeatedly for 24 h
  disables: unknown
success: [2xx]
changes_on_retry:
  - the grouping of events, and therefore the signature
response: ignored
notes:
  - sg_message_id is shared by all events of a message.
  - The newline at the end of the body is part of the signed data.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: |
    [{"email":"hello@example.com","event":"dropped","reason":"Bounced Address","sg_event_id":"ZHJvcC0xMDk5NDkxOS1MUnpYbF9OSFN0T0doUTRrb2ZTbV9BLTA","sg_message_id":"LRzXl_NHStOGhQ4kofSm_A.filterdrecv-p3mdw1-756b745b58-kmzbl-18-5F5FC76C-9.0","timestamp":1600112492,"smtp-id":"<1001@shop.example>","category":["receipt"],"status":"5.0.0"}]
  key: ZHJvcC0xMDk5NDkxOS1MUnpYbF9OSFN0T0doUTRrb2ZTbV9BLTA

probe:
  description: an event oncegate_test, which SendGrid does not use
  body: '[{"email":"oncegate-test@example.invalid","event":"oncegate_test","sg_event_id":"oncegate_900000000000001","sg_message_id":"oncegate-test","timestamp":1767225600}]'
  event_id: 'oncegate_900000000000001'
