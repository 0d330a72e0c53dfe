name: azure-event-grid
title: Azure Event Grid
docs: https://learn.microsoft.com/azure/event-grid/webhook-event-delivery
payments: false
confidence: medium
sources: [https://learn.microsoft.com/azure/event-grid/webhook-event-delivery, https://learn.microsoft.com/azure/event-grid/delivery-and-retry]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]

verify:
  token: true
  query: token                    # append ?token=SECRET to the endpoint's URL
secret:
  what: a token of your choice
  where: in the subscription's endpoint URL, as ?token=...
setup:
  - Create an event subscription of the type Web Hook and append ?token=SECRET to the URL. The app must respond to the validation event.

each: "#"
split_batches: true
allow_single_event: true                      # a CloudEvent is wrapped in an array only if batching is on
key:
  - first: [{json: /topic}, {json: /source}]
  - {json: /id}
key_signed: false
stable_retries: "yes"
stable_resend: none

handshakes:
  - name: SubscriptionValidation
    when: {all: [{header: aeg-event-type, equals: SubscriptionValidation}, {json: /0/data/validationCode, present: true}]}
  - name: abuse-protection
    methods: [OPTIONS]
    unsigned: true
    when: {header: WebHook-Request-Origin, present: true}
sender_timeout: 30s
retries:
  for: 24h
  schedule: after 10, 30 s, 1, 5, 10, 30 min, 1 h, then hourly; 30 attempts
  final: ["400", "413"]
  disables: unknown
success: ["200", "201", "202", "203", "204"]
statuses: {malformed: 503, unverified: 503}
response: read for SubscriptionValidation only
notes:
  - The secret in the URL authenticates the sender, but nothing is signed.
  - With the CloudEvents schema, Event Grid first sends an OPTIONS request, which is passed to the app.

sample:
  method: POST
  target: "/azure?token=@signature@"
  header: {Content-Type: application/json, aeg-event-type: Notification}
  body: '[{"topic":"/subscriptions/319a9601-1ec0-0000-aebc-8fe82724c81e/topics/t","subject":"/orders/1","eventType":"Order.Placed","id":"93902694-901e-008f-6f95-7153a806873c","data":{"orderId":1001,"total":25.5},"dataVersion":"1","eventTime":"2017-08-16T01:57:26.005121Z","metadataVersion":"1"}]'
  key: "%2Fsubscriptions%2F319a9601-1ec0-0000-aebc-8fe82724c81e%2Ftopics%2Ft/93902694-901e-008f-6f95-7153a806873c"

probe:
  description: an event of the type Oncegate.Test for a nonexistent topic
  body: '[{"topic":"/oncegate/test","subject":"oncegate-test","eventType":"Oncegate.Test","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","data":{},"dataVersion":"1","eventTime":"2026-01-01T00:00:00.000000Z"}]'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
