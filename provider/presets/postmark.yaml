name: postmark
title: Postmark
docs: https://postmarkapp.com/developer/webhooks/webhooks-overview
payments: false
confidence: medium
sources:
  - https://postmarkapp.com/developer/webhooks/webhooks-overview
  - https://postmarkapp.com/support/article/understanding-inbound-webhook-retries-in-postmark
  - https://postmarkapp.com/developer/webhooks/subscription-change-webhook
  - github.com/ActiveCampaign/postmark-skills (the retries of outbound webhooks)
checked:
  date: "2026-11"
  read: [signature, key, retries, statuses]

verify:
  basic: true                     # the user and password in the webhook's URL
secret:
  what: a user and password of your choice, as user:password
  where: the server > the message stream > Webhooks > Basic auth credentials
setup:
  - Add the webhook with basic authentication; for inbound mail put user and password into the URL.

key:
  # One address may be suppressed in two streams, or be reactivated, within a second.
  - {digest: body, optional: true, when: {json: /RecordType, equals: SubscriptionChange}}
  # One message has many events: MessageID alone would merge them.
  - {json: /RecordType, optional: true}
  - {first: [{json: /Recipient}, {json: /Email}, {json: /From}]}
  - {first: [{json: /DeliveredAt}, {json: /BouncedAt}, {json: /ReceivedAt}, {json: /ChangedAt}, {json: /Date}]}
  - {json: /OriginalLink, optional: true}
  - {json: /MessageID, optional: true}   # null if an address is suppressed manually, or reactivated
key_signed: false
stable_retries: "yes"
stable_resend: "yes"
on_mismatch: replay           # the body is unsigned, so rejecting a changed body adds no security
tags:
  type: {json: /RecordType}
  message: {json: /MessageID}

sender_timeout: 30s
retries:
  for: 11h
  schedule: after 1, 5, 10, 10, 10, 15, 30 min, 1, 2, 6 h
  final: ["403"]
  disables: unknown
success: ["200"]
response: ignored
notes:
  - Basic authentication identifies the sender, but nothing is signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"RecordType":"Delivery","MessageID":"883953f4-6105-42a2-a16a-77a8eac79483","Recipient":"john@example.com","DeliveredAt":"2019-11-05T16:33:54.9070259Z","Details":"Test delivery","ServerID":23,"MessageStream":"outbound","Tag":"receipt","Metadata":{"order_id":"1001"}}'
  key: "Delivery/john@example.com/2019-11-05T16:33:54.9070259Z/%-/883953f4-6105-42a2-a16a-77a8eac79483"

probe:
  description: a record of the type OncegateTest, which Postmark does not use
  body: '{"RecordType":"OncegateTest","MessageID":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","Recipient":"oncegate-test@example.invalid","ReceivedAt":"2026-01-01T00:00:00.0000000Z","Details":"oncegate test"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
