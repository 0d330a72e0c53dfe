name: xero
title: Xero
docs: https://developer.xero.com/documentation/guides/webhooks/overview/
payments: false
confidence: high
sources: [https://developer.xero.com/documentation/guides/webhooks/configuring-your-server/]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether events are regrouped when a batch is retried

verify:
  hmac: sha256
  header: x-xero-signature
  format: "{base64}"
secret:
  what: the webhooks key, as text although it looks like base64
  where: Developer portal > My Apps > the app > Webhooks
setup:
  - Set the URL, configure the key on the route, then start Xero's "intent to receive" check.

each: /events                     # not split, because the body numbers its events
key:
  - {json: /tenantId}
  - {json: /eventCategory}
  - {json: /eventType}
  - {json: /eventDateUtc}
  - {json: /resourceId}
key_signed: true
stable_retries: "yes"
stable_resend: none

handshakes:
  - name: intent-to-receive       # expects 200 for a valid signature and 401 for an invalid one
    when: {all: [{json: /events, present: true}, {json: /events/0, present: false}]}
sender_timeout: 5s
retries:
  for: 24h
  schedule: less and less often for 24 h; then the webhook is disabled
  disables: after 24 h of failures
  one_event_disables: true
success: ["200"]
response: must be empty, without cookies
empty_error_body: true                        # Xero also requires an empty body with a 401
notes:
  - The "intent to receive" check fails if the app's response has a body or a cookie. Exclude the handler from session middleware.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"events":[{"resourceUrl":"https://api.xero.com/api.xro/2.0/Contacts/717f2bfc","resourceId":"717f2bfc-c6d4-41fd-b238-3f2f0c0cf777","eventDateUtc":"2017-06-21T01:15:39.902","eventType":"UPDATE","eventCategory":"CONTACT","tenantId":"c2cc9b6e-9458-4c7d-93cc-f02b81b0594f","tenantType":"ORGANISATION"}],"firstEventSequence":1,"lastEventSequence":1,"entropy":"S0m3r4Nd0mt3xt"}'
  key: "c2cc9b6e-9458-4c7d-93cc-f02b81b0594f/CONTACT/UPDATE/2017-06-21T01:15:39.902/717f2bfc-c6d4-41fd-b238-3f2f0c0cf777"

probe:
  description: an event of the category and type ONCEGATE_TEST, which Xero does not use
  body: '{"events":[{"resourceUrl":"https://oncegate-test.invalid/","resourceId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","eventDateUtc":"2026-01-01T00:00:00.000","eventType":"ONCEGATE_TEST","eventCategory":"ONCEGATE_TEST","tenantId":"00000000-0000-0000-0000-000000000000","tenantType":"ONCEGATE_TEST"}],"firstEventSequence":1,"lastEventSequence":1,"entropy":"ONCEGATE"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
