name: wise
title: Wise
docs: https://docs.wise.com/guides/developer/webhooks/event-handling
payments: true
confidence: high
tested_against: "published vector"
sources:
  - github.com/transferwise/api-docs
  - github.com/transferwise/digital-signatures-examples
  - https://docs.wise.com/guides/developer/webhooks/event-types
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether X-Delivery-Id stays the same on a retry
  - whether sent_at changes
  - whether two balances of one account can change in one second with the same step_id or, without one, to the same amount; they would count as one

params:
  subscription_id:
    description: your subscription ID, or several separated by spaces; the default, *, accepts events from any Wise customer
    type: text
    pattern: '\*|[0-9a-f-]{36}( [0-9a-f-]{36})*'
    default: "*"
    example: "*"

verify:
  rsa: sha256
  header: X-Signature-SHA256
  format: "{base64}"              # the secret is Wise's public key for live or sandbox
  equals: {"json:/subscription_id": "{param:subscription_id}"}
secret:
  what: Wise's public key for live or for the sandbox, in PEM (file:/path reads it)
  where: Wise's documentation, on the page about handling webhook events
setup:
  - Create a subscription in the account's settings or through the API.
  - Once its test has passed, give its ID as the parameter subscription_id.

key:
  - json: /data/transfer/id       # identifies the payment when the resource is the receiving balance
    when: {json: /event_type, equals: "account-details-payment#state-change"}
    optional: true
  - {json: /subscription_id}
  - {json: /event_type}
  - first:                        # a transfer's state; a balance may change twice in one second
      - {json: /data/current_state}
      - {json: /data/step_id}
      - {json: /data/post_transaction_balance_amount}
      - {json: /data/current_status}   # for payments
      - {json: /data/sub_status}       # for disputes
    optional: true
  - {json: /data/occurred_at}
  - {json: /data/resource/id}
key_signed: true
stable_retries: "yes"
stable_resend: none
on_missing_key: forward           # other kinds of event have other fields
tags:
  type: {json: /event_type}
  resource: {json: /data/resource/id, as: text}

handshakes:
  - name: test
    when:
      all:                          # the header is unsigned, so it alone must not mark a delivery as a test
        - {header: X-Test-Notification, equals: "true"}
        - {json: /data/resource/id, present: false}
sender_timeout: 5s
retries:
  for: 370h
  schedule: 25 retries over 15.4 days, with delays doubling from 1 min to a day; only 3 after some 4xx statuses
  disables: unknown
success: ["200"]
# After a 400 or similar status, Wise retries only 3 times instead of 25.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
changes_on_retry:
  - body field sent_at (not confirmed)
response: ignored
notes:
  - Wise uses the same signing key for all customers. Unless you set subscription_id, the app must check that the event's profile is its own.
  - The app must respond with 200. After a 400, Wise retries only 3 times instead of 25.

sample:
  method: POST
  header: {Content-Type: application/json, X-Delivery-Id: 4a6b9810-4279-4de5-8d8d-1a6cf3b92a75}
  body: '{"data":{"resource":{"id":49983981,"profile_id":222,"account_id":333,"type":"transfer"},"current_state":"processing","previous_state":"incoming_payment_waiting","occurred_at":"2020-01-01T12:34:56Z"},"subscription_id":"01234567-89ab-cdef-0123-456789abcdef","event_type":"transfers#state-change","schema_version":"2.0.0","sent_at":"2020-01-01T12:34:56Z"}'
  key: "01234567-89ab-cdef-0123-456789abcdef/transfers#state-change/processing/2020-01-01T12:34:56Z/#49983981"

probe:
  description: an event of the type oncegate#test, which Wise does not use
  header:
    X-Delivery-Id: '00000000-0000-0000-0000-000000000000'
  body: '{"data":{"resource":{"id":900000000000001,"profile_id":0,"account_id":0,"type":"oncegate_test"},"current_state":"oncegate_test","previous_state":"oncegate_test","occurred_at":"2026-01-01T00:00:00Z"},"subscription_id":"00000000-0000-0000-0000-000000000000","event_type":"oncegate#test","schema_version":"2.0.0","sent_at":"2026-01-01T00:00:00Z"}'
  event_id: '900000000000001'
