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
      # Nothing stands between names and values in the signed text.
      patterns: {"form:AccountSid": "[A-Za-z0-9]{34}", "form:MessageSid": "[SM]M[A-Za-z0-9]{32}", "form:MessageStatus": "[a-z_-]+", "form:ErrorCode": "[0-9]+",
               "form:msg": "Gather End"}
      port: either
    - hmac: sha1                  # JSON: the URL, which holds the body's hash
      header: X-Twilio-Signature
      format: "{base64}"
      signed: "{url}"
      body_hash: {query: bodySHA256, hash: sha256}
      port: either
secret:
  what: the account's auth token, no API key
  where: Console > Account Info
setup:
  - Set the URL on the number or messaging service, or as StatusCallback, with HTTP POST.

key:
  - {form: AccountSid, optional: true}
  - {form: MessageStatus, optional: true}
  - {form: ErrorCode, optional: true}
  - {form: MessageSid}
key_signed: true
stable_retries: "yes"
stable_resend: none
on_missing_key: forward           # calls and JSON; see twilio-voice
on_store_outage: forward          # an answer, whatever it says, is not asked for again
on_overload: forward
tags:
  message: {form: MessageSid}
  status: {form: MessageStatus}

sender_timeout: 15s
retries:
  for: 1m
  schedule: one more where the connection fails; then the fallback URL is asked
  final: [any response]
  disables: unknown
success: [2xx, 3xx]
response: TwiML, which Twilio carries out
needs_app_response: true
notes:
  - MessageSid alone would merge queued, sent and delivered.
  - Conversations' events about a message (IM...) are refused, since all its kinds would share a key. They need a provider file of their own.
  - A TwiML Redirect sends the same message again. Its target needs a route and a scope of its own, or gets the stored Redirect.
  - public_url has to be the URL that Twilio calls; it is tried with and without its port.
  - Names and values of a form are signed without anything between them, so a holder of a captured request can move their borders. Twilio's IDs have one form, which holds the key's in place, unless the holder also wrote the SMS and put such an ID into its text; that gains one run for each. The app should rely on no other border.
  - Both auth tokens may be given while one replaces the other.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded; charset=utf-8}
  body: AccountSid=ACaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa&ApiVersion=2010-04-01&From=%2B14155550100&MessageSid=SMbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb&MessageStatus=delivered&SmsSid=SMbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb&SmsStatus=delivered&To=%2B14155550101
  key: "ACaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa/delivered/%-/SMbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
  event_id: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb

probe:
  description: 'a message in the state oncegate-test, which Twilio does not have, and which nobody sent'
  body: 'AccountSid=AC00000000000000000000000000000000&MessageSid=SM90000000000000000000000000000001&MessageStatus=oncegate-test'
  event_id: '90000000000000000000000000000001'
