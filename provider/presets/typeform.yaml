name: typeform
title: Typeform
docs: https://www.typeform.com/developers/webhooks/
payments: false
confidence: medium
tested_against: "published vector (independent)"
sources:
  - https://www.typeform.com/developers/webhooks/secure-your-webhooks/
  - https://typeform.com/developers/webhooks
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - how many retries follow a status other than 408, 423, 429 and 503

verify:
  hmac: sha256
  header: Typeform-Signature
  format: "sha256={base64}"       # base64, although other providers use this prefix for hex
secret:
  what: a secret of your choice
  where: the form > Connect > Webhooks > Edit
setup:
  - Add the webhook, then edit it to set a secret, and switch it on.

key:
  - {json: /event_id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  form: {json: /form_response/form_id}
  response: {json: /form_response/token}

sender_timeout: 30s
retries:
  for: 10h
  first: 2m
  schedule: every 2 to 3 min for 10 h after 408, 423, 429, 503; otherwise 3 retries
  final: ["404", "410"]
  disables: after a 404 or 410
success: [2xx]
statuses: {unreached: 503, unknown: 503}   # Typeform retries only 3 times after a 502 or 504
response: ignored
notes:
  - A single 404 from the app, for example during a deploy, disables the webhook.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event_id":"LtWXD3crgy","event_type":"form_response","form_response":{"form_id":"lT4Z3j","token":"a3a12ec67a1365927098a606107fac15","submitted_at":"2018-01-18T18:17:02Z","landed_at":"2018-01-18T18:07:02Z","hidden":{"order_id":"1001"},"definition":{"id":"lT4Z3j","title":"Feedback","fields":[{"id":"SMEUb7VJz92Q","ref":"email","type":"email","title":"Your address"},{"id":"WOTdC00F8A3h","ref":"stars","type":"rating","title":"Your rating"}]},"answers":[{"type":"email","email":"jane@example.com","field":{"id":"SMEUb7VJz92Q","ref":"email","type":"email"}},{"type":"number","number":4,"field":{"id":"WOTdC00F8A3h","ref":"stars","type":"rating"}}]}}'
  key: LtWXD3crgy

probe:
  description: an event of the type oncegate_test, which Typeform does not use
  body: '{"event_id":"oncegate_900000000000001","event_type":"oncegate_test","form_response":{"form_id":"oncegate","token":"oncegate-test","submitted_at":"2026-01-01T00:00:00Z"}}'
  event_id: 'oncegate_900000000000001'
