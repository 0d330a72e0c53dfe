name: twilio-voice
title: Twilio voice
docs: https://www.twilio.com/docs/usage/webhooks/voice-webhooks
payments: false
confidence: medium
tested_against: github.com/twilio/twilio-go
sources: [https://www.twilio.com/docs/usage/webhooks/webhooks-security, https://www.twilio.com/docs/usage/webhooks/webhooks-connection-overrides]
checked:
  date: "2026-11"
  read: [signature, retries, timeout]
unconfirmed:
  - the exact scope of I-Twilio-Idempotency-Token

verify:
  any:
    - hmac: sha1                  # forms: the URL, then every field sorted by name
      header: X-Twilio-Signature
      format: "{base64}"
      signed: "{url}{fields}"
      fields: {order: sorted}
      port: either
    - hmac: sha1                  # JSON: the URL, which contains the body's hash
      header: X-Twilio-Signature
      format: "{base64}"
      signed: "{url}"
      body_hash: {query: bodySHA256, hash: sha256}
      port: either
secret:
  what: the account's auth token (not an API key)
  where: Console > Account Info
  variables: [TWILIO_AUTH_TOKEN, TWILIO_TOKEN]
setup:
  - Set the URL in the voice configuration of the number or TwiML app, with HTTP POST.

key:
  # One call makes many requests with the same CallSid and status. Only the token distinguishes a retry
  # from a new request.
  - {header: I-Twilio-Idempotency-Token}
key_signed: false
stable_retries: "yes"
stable_resend: none
on_mismatch: replay           # a fallback request adds error details to the body
on_missing_key: forward
tags:
  call: {form: CallSid}
  status: {form: CallStatus}

sender_timeout: 15s
retries:
  never: true                     # not after any response, such as a 503
  schedule: one retry after a connection failure; then the fallback URL is used
  disables: unknown
success: [2xx, 3xx]
response: TwiML, which Twilio executes
needs_app_response: true
notes:
  - public_url must be the URL that Twilio calls.
  - The idempotency token is in a header, which is not signed.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded; charset=utf-8, I-Twilio-Idempotency-Token: 5f8d3b0e-6d0f-4f3a-8a5e-0c9d8e7f6a5b}
  body: AccountSid=ACaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa&CallSid=CAcccccccccccccccccccccccccccccccc&CallStatus=in-progress&Digits=1&ApiVersion=2010-04-01&Direction=inbound&From=%2B14155550100&FromCountry=US&To=%2B14155550101&ToCountry=US&Caller=%2B14155550100&Called=%2B14155550101
  key: 5f8d3b0e-6d0f-4f3a-8a5e-0c9d8e7f6a5b

probe:
  description: a nonexistent call in the invented state oncegate-test
  header:
    I-Twilio-Idempotency-Token: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  body: 'AccountSid=AC00000000000000000000000000000000&CallSid=CA00000000000000000000000000000000&CallStatus=oncegate-test'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
