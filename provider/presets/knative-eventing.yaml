name: knative-eventing
title: Knative Eventing
docs: https://knative.dev/docs/eventing/event-delivery/
payments: false
confidence: high
sources:
  - github.com/knative/eventing pkg/kncloudevents/retries.go
  - https://knative.dev/docs/eventing/features/delivery-retryafter
  - https://gist.github.com/matzew/12c375bcbb6a6f443c1e676ad7b7b330
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses]
mode: observe
mode_reason: "deliveries are not signed; set mode: enforce if only the sender can reach the route"

verify:
  none: true                      # within the cluster
secret:
  what: none; nothing is signed
setup:
  - Make the route the trigger's subscriber, and set delivery.retry and a dead-letter sink.
  - "Set mode: enforce on the route."

key:
  - {first: [{header: ce-source}, {json: /source}]}
  - {first: [{header: ce-id}, {json: /id}]}
key_signed: false
stable_retries: "yes"
stable_resend: none
on_mismatch: replay
tags:
  type: {first: [{header: ce-type}, {json: /type}]}

retries:
  schedule: set by delivery.retry and backoffDelay
  final: ["4xx but 404, 408, 409, 429"]
  disables: never
success: [2xx]
statuses: {unverified: 503, unkeyed: 503, malformed: 503}
replay_headers: [Ce-Id, Ce-Source, Ce-Specversion, Ce-Type, Ce-Subject, Ce-Time, Ce-Dataschema]
changes_on_retry:
  - traceparent
response: an event in the response is published as a reply
needs_app_response: true
notes:
  - Deliveries are not verified. Use a network policy to keep the route inside the cluster.
  - A reply event is replayed with its original ID, so its receiver can detect duplicates. Add its extension headers to replay_headers.

sample:
  method: POST
  header:
    Content-Type: application/json
    ce-specversion: "1.0"
    ce-id: e4b7c291-3f6a-4d58-b9e0-71a2c8d5f603
    ce-source: checkout
    ce-type: com.example.order.paid
  body: '{"order_id":"order-1001"}'
  key: checkout/e4b7c291-3f6a-4d58-b9e0-71a2c8d5f603

probe:
  description: an event of the type oncegate.test, without data
  header:
    ce-id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
    ce-source: oncegate
    ce-type: oncegate.test
  body: '{}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
