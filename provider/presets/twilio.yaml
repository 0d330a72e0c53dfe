name: twilio
title: Twilio messaging
docs: https://www.twilio.com/docs/usage/webhooks/webhooks-security
payments: false
confidence: medium
tested_against: github.com/twilio/twilio-go
sources: [https://www.twilio.com/docs/usage/webhooks/webhooks-security, https://www.twilio.com/docs/usage/webhooks/webhooks-connection-overrides]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout]

verify:
  any:
    - hmac: sha1                  # forms: the URL, then every field sorted by name
      header: X-Twilio-Signature
      format: "{base64}"
      signed: "{url}{fields}"
      fields: {order: sorted, names: "[A-Z][A-Za-z0-9_.-]*|msg"}
      # The signed text has no separators between names and values.
      patterns: {"form:AccountSid": "[A-Za-z0-9]{34}", "form:MessageSid": "[SM]M[A-Za-z0-9]{32}", "form:MessageStatus": "[a-z_-]+", "form:ErrorCode": "[0-9]+",
               "form:msg": "Gather End"}
      port: either
    - hmac: sha1                  # incoming messages, whose text may resemble an ErrorCode field
      header: X-Twilio-Signature
      format: "{base64}"
      signed: "{url}{fields}"
      fields: {order: sorted, names: "[A-Z][A-Za-z0-9_.-]*"}
      # Without MessageStatus and ErrorUrl, the key does not depend on ErrorCode.
      patterns: {"form:AccountSid": "[A-Za-z0-9]{34}", "form:MessageSid": "[SM]M[A-Za-z0-9]{32}", "form:MessageStatus": "", "form:ErrorUrl": ""}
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
  - Set the URL on the number or messaging service, or as StatusCallback, with HTTP POST.

key:
  - {form: AccountSid, optional: true}
  - {form: MessageStatus, optional: true}
  - optional: true
    first:
      - {form: ErrorCode, when: {form: MessageStatus, present: true}}
      - {form: ErrorCode, when: {form: ErrorUrl, present: true}}   # a request to the fallback URL
  - {form: MessageSid}
key_signed: true
stable_retries: "yes"
stable_resend: none
on_missing_key: forward           # calls and JSON; see twilio-voice
tags:
  message: {form: MessageSid}
  status: {form: MessageStatus}

sender_timeout: 15s
retries:
  never: true                     # not after any response, such as a 503
  schedule: one retry after a connection failure; then the fallback URL is used
  disables: unknown
success: [2xx, 3xx]
response: TwiML, which Twilio executes
needs_app_response: true
notes:
  - MessageSid alone would merge queued, sent and delivered.
  - Conversations message events (IM...) are rejected, because all event types for a message would share a key. They need a custom provider file.
  - A TwiML Redirect sends the same message again. Give its target a separate route and scope, or it receives the stored Redirect.
  - public_url must be the URL that Twilio calls; it is tried with and without its port.
  - Form fields are signed without separators, so anyone who captures a request can move text between fields. The fixed format of Twilio's IDs protects the key, unless the attacker also wrote the SMS and put such IDs in its text; each ID then allows one extra run. The app should not trust the boundaries of other fields.
  - An SMS whose text contains MessageStatus directly followed by a lowercase letter, _ or - is rejected, because it looks like an altered status callback.
  - You can configure both auth tokens during a rotation.
  - "A request to the fallback URL runs again, because Twilio could not use the first response. If that URL is this route, you can set `key: [{form: MessageStatus, optional: true}, {form: MessageSid}]` and `on_mismatch: replay`. The fallback then gets the first successful response even if its TwiML was invalid, and status callbacks that differ only in ErrorCode count as one."

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded; charset=utf-8}
  body: AccountSid=ACaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa&ApiVersion=2010-04-01&From=%2B14155550100&MessageSid=SMbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb&MessageStatus=delivered&SmsSid=SMbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb&SmsStatus=delivered&To=%2B14155550101
  key: "ACaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa/delivered/%-/SMbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
  event_id: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb

probe:
  description: a nonexistent message in the invented state oncegate-test
  body: 'AccountSid=AC00000000000000000000000000000000&MessageSid=SM90000000000000000000000000000001&MessageStatus=oncegate-test'
  event_id: '90000000000000000000000000000001'
