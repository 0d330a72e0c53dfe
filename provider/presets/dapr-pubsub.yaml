name: dapr-pubsub
title: Dapr pub/sub
docs: https://docs.dapr.io/reference/api/pubsub_api/
payments: false
confidence: high
sources:
  - github.com/dapr/dapr pkg/runtime/subscription/postman/http/http.go
  - github.com/dapr/components-contrib pubsub/responses.go
  - github.com/dapr/dapr (the retries)
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses]
mode: observe
mode_reason: "a handler can request a retry in the body of a 200, which oncegate would treat as done; set mode: enforce if your handler never does this"

verify:
  token: true
  header: dapr-api-token
secret:
  what: the app's API token, which you choose
  where: APP_API_TOKEN of daprd; in Kubernetes the secret that dapr.io/app-token-secret names
setup:
  - Set Dapr's app-port to oncegate's port, and set an app API token.
  - "Make sure that the handler requests retries with a 5xx, then set mode: enforce on the route."

key:
  - {json: /pubsubname, optional: true}
  - {json: /topic, optional: true}
  - {json: /source}
  - {json: /id}
key_signed: false
stable_retries: "yes"
stable_resend: none
on_missing_key: forward
on_mismatch: replay
tags:
  topic: {json: /topic}

retries:
  schedule: depends on the broker and the resiliency policy
  final: ["404"]
  disables: never
success: [2xx]
changes_on_retry:
  - traceparent
response: "Dapr reads the status field: SUCCESS, RETRY or DROP"
inbox_response: {header: {Content-Type: application/json}, body: '{"status":"SUCCESS"}'}
notes:
  - oncegate treats a 200 with the status RETRY in its body as done. It replays that response, and the event does not run again.
  - Bulk deliveries are forwarded without deduplication. With rawPayload, each delivery has a new ID, so duplicates run again.

sample:
  method: POST
  header: {Content-Type: application/cloudevents+json}
  body: '{"specversion":"1.0","id":"5929aaac-a5e2-4ca1-859c-edfe73f11565","source":"checkout","type":"com.dapr.event.sent","pubsubname":"events","topic":"orders","datacontenttype":"application/json","time":"2026-03-04T05:06:07Z","data":{"order_id":"order-1001"}}'
  key: events/orders/checkout/5929aaac-a5e2-4ca1-859c-edfe73f11565

probe:
  description: an event of the type oncegate.test, without data
  body: '{"specversion":"1.0","id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","source":"oncegate","type":"oncegate.test","data":{}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
