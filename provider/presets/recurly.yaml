name: recurly
title: Recurly
docs: https://docs.recurly.com/recurly-subscriptions/docs/webhooks
payments: true
confidence: medium
sources:
  - github.com/recurly/recurly-client-go webhook.go
  - https://docs.recurly.com/recurly-subscriptions/docs/signature-verification
  - https://docs.recurly.com/docs/webhooks
checked:
  date: "2026-12-24"
  read: [signature, retries, timeout, statuses]
unconfirmed:
  - whether id identifies the resource
tested_against: "published vector (independent)"

verify:
  hmac: sha256
  header: recurly-signature
  list: ","
  format: "{time},{hex}"          # by position: the time, then signatures
  signed: "{time}.{body}"
  time: {unit: ms, tolerance: 5m}
secret:
  what: the endpoint's secret key, as text although it looks like hex
  where: Integrations > Webhooks > the endpoint
setup:
  - Create an endpoint with the format JSON.

key:
  - {json: /site_id, optional: true}
  - {json: /object_type}
  - {json: /event_type}
  - {json: /event_time}
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  object: {json: /id}
  event: {json: /event_type}

sender_timeout: 5s
retries:
  for: 120h
  schedule: up to 10 retries over 4 to 5 days
  disables: unknown; in a sandbox it may be paused after many errors
success: [2xx]
changes_on_retry:
  - recurly-signature
response: ignored
notes:
  - XML webhooks are not signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"rjxwmwedwqug","object_type":"account","site_id":"qsxn2zw3gnbs","event_type":"created","event_time":"2022-09-13T21:18:40Z","account_code":"1234"}'
  key: "qsxn2zw3gnbs/account/created/2022-09-13T21:18:40Z/rjxwmwedwqug"

probe:
  description: an event of the type oncegate_test, which Recurly does not use
  body: '{"id":"oncegate_900000000000001","object_type":"oncegate_test","site_id":"oncegate-test","event_type":"oncegate_test","event_time":"2026-01-01T00:00:00Z","account_code":"oncegate-test"}'
  event_id: 'oncegate_900000000000001'
