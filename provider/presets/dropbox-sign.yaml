name: dropbox-sign
title: Dropbox Sign
docs: https://developers.hellosign.com/docs/events/overview/
payments: false
confidence: high
tested_against: "npm @dropbox/sign"
sources:
  - github.com/hellosign/dropbox-sign-node model/eventCallbackHelper.ts
  - https://faq.hellosign.com/hc/en-us/articles/115007086247
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout]

verify:
  hmac: sha256
  json_in_form: json                    # the form field that contains the event
  json: /event/event_hash
  signed: "{json:/event/event_time}{json:/event/event_type}"
secret:
  what: the account's primary API key
  where: Settings > API > API keys
setup:
  - Set the callback URL of the account or of the API app.

key:
  - {form: json, json: /event/event_metadata/reported_for_account_id, optional: true}
  - {form: json, json: /event/event_type}
  - {form: json, json: /event/event_time, as: text}
  - {form: json, json: /event/event_metadata/related_signature_id, optional: true}
  - first:
      - {form: json, json: /signature_request/signature_request_id}
      - {form: json, json: /template/template_id}
      - {form: json, as: sha256}    # distinguishes other event types that occur within one second
key_signed: false
stable_retries: "yes"
stable_resend: none
on_mismatch: replay           # the multipart boundary may change, and most of the body is unsigned
tags:
  type: {form: json, json: /event/event_type}
  request: {form: json, json: /signature_request/signature_request_id}

handshakes:
  - name: callback_test
    when: {form: json, json: /event/event_type, equals: callback_test}
sender_timeout: 30s
retries:
  for: 31h
  first: 5m
  schedule: 6 retries; the delay starts at 5 min and triples each time
  disables: clears the URL after 10 failures in a row
  one_event_disables: true
success: ["200 *Hello API Event Received*"]
response: must be the text "Hello API Event Received"
inbox_response: {header: {Content-Type: text/plain}, body: 'Hello API Event Received'}
notes:
  - Only the time and type are signed. event_hash is not a safe key, because events of one type in the same second share it.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: json=%7B%22event%22%3A%7B%22event_type%22%3A%22signature_request_signed%22%2C%22event_time%22%3A%221669926463%22%2C%22event_hash%22%3A%22@signature@%22%2C%22event_metadata%22%3A%7B%22related_signature_id%22%3A%22sig_1%22%2C%22reported_for_account_id%22%3A%22acc_1%22%7D%7D%2C%22signature_request%22%3A%7B%22signature_request_id%22%3A%22fa5c8a0b0f492d768749333ad6fcc214c111e967%22%2C%22title%22%3A%22Contract%201001%22%2C%22test_mode%22%3Atrue%2C%22is_complete%22%3Afalse%2C%22is_declined%22%3Afalse%2C%22metadata%22%3A%7B%22order_id%22%3A%221001%22%7D%2C%22signatures%22%3A%5B%7B%22signature_id%22%3A%22sig_1%22%2C%22signer_name%22%3A%22Jane%20Doe%22%2C%22signer_email_address%22%3A%22jane%40example.com%22%2C%22status_code%22%3A%22signed%22%2C%22signed_at%22%3A1669926463%7D%5D%7D%7D
  key: "acc_1/signature_request_signed/1669926463/sig_1/fa5c8a0b0f492d768749333ad6fcc214c111e967"

probe:
  description: an event of the type oncegate_test, which Dropbox Sign does not use
  body: 'json=%7B%22event%22%3A%7B%22event_type%22%3A%22oncegate_test%22%2C%22event_time%22%3A%221767225600%22%2C%22event_hash%22%3A%22@signature@%22%2C%22event_metadata%22%3A%7B%7D%7D%2C%22template%22%3A%7B%22template_id%22%3A%22oncegate_900000000000001%22%7D%7D'
  event_id: 'oncegate_900000000000001'
