name: xendit
title: Xendit
docs: https://docs.xendit.co/docs/handling-webhooks
payments: true
confidence: medium
sources:
  - https://docs.xendit.co/docs/handling-webhooks
  - https://docs.xendit.co/apidocs/payment-webhook-notification, refund-webhook-notification and payment-status-callback-webhook, read 2026-12-01 (no ID of the event's own; the header is not named)
  - github.com/xendit/xendit-node docs/invoice/InvoiceCallback.md, docs/refund
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether created changes on each retry; if so, events without an update time would run again
  - the header webhook-id, which one integrator names, and whether it stays the same on a retry
  - what X-Callback-Signature signs for bill payments; verify them with the token or a custom verify setting

verify:
  token: true
  header: x-callback-token
secret:
  what: the webhook verification token (not an API key)
  where: Dashboard > Settings > Webhooks
  variables: [XENDIT_CALLBACK_TOKEN, XENDIT_X_CALLBACK_TOKEN, XENDIT_CALLBACK_VERIFICATION_TOKEN, XENDIT_VERIFICATION_TOKEN]
setup:
  - Set the URL for each product, and switch automatic retries on.

key:
  - {json: /event, optional: true}                                   # invoices and other older products have none
  - {first: [{json: /data/status}, {json: /data/data/status}, {json: /status}], optional: true}
  # /created is documented as the time of the attempt, so it is used only if nothing else distinguishes
  # two changes.
  - {first: [{json: /data/updated}, {json: /data/data/updated_at}, {json: /updated}, {json: /created}, {json: /data/created}], optional: true}
  - first:
      - {json: /data/id}
      - {json: /data/refund_id}
      - {json: /data/capture_id}
      - {json: /data/payment_id}
      - {json: /data/payment_request_id}
      - {json: /data/payment_token_id}
      - {json: /data/payment_session_id}
      - {json: /data/data/payment_id}
      - {json: /id}
      - {json: /payment_id}
      - {header: webhook-id}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay           # the body is unsigned, so rejecting a changed body adds no security
on_missing_key: forward
tags:
  event: {json: /event}

sender_timeout: 30s
retries:
  for: 24h
  first: 15m
  schedule: after 15, 45 min, 2, 3, 6, 12 h; a timeout is not retried
  disables: unknown
success: [2xx]
response: ignored
notes:
  - "Automatic retries must be switched on. If you leave them off, set on_store_outage: forward and on_overload: forward on the route."
  - The token authenticates the sender, but nothing is signed.
  - A delivery that gets no response in 30 s is not resent.

sample:
  method: POST
  header: {Content-Type: application/json, webhook-id: 5f1e2d3c-4b5a-6978-8796-a5b4c3d2e1f0}
  body: '{"event":"payment.succeeded","business_id":"5f27a14a9bf05c73dd040bc8","data":{"payment_id":"py-1402feb0-bb79-47ae-9d1e-e69394d3949c","status":"SUCCEEDED","reference_id":"order-1001","payment_request_id":"pr-1102feb0-bb79-47ae-9d1e-e69394d3949c","customer_id":"cust-b98d6f63-d240-44ec-9bd5-aa42954c4f48","country":"ID","currency":"IDR","request_amount":250000,"capture_method":"AUTOMATIC","channel_code":"DANA","captures":[{"capture_id":"cap-1502feb0-bb79-47ae-9d1e-e69394d3949c","capture_amount":250000,"capture_timestamp":"2024-01-01T10:00:00Z"}],"metadata":{"order_id":"1001"}}}'
  key: "payment.succeeded/SUCCEEDED/%-/py-1402feb0-bb79-47ae-9d1e-e69394d3949c"

probe:
  description: an event of the type oncegate.test, which Xendit does not use
  header:
    webhook-id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  body: '{"event":"oncegate.test","business_id":"oncegate-test","data":{"payment_id":"oncegate_900000000000001","status":"FAILED"}}'
  event_id: 'oncegate_900000000000001'
