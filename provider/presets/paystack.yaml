name: paystack
title: Paystack
docs: https://paystack.com/docs/payments/webhooks/
payments: true
confidence: medium
sources: [https://paystack.com/docs/payments/webhooks/]
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether non-pending refunds always have a refund_reference (no example was found in Paystack's documentation on 2026-12-01; the fields come from public integrations)
  - whether the body is identical on a retry (the key relies on this if data.id and refund_reference are both absent)
  - whether each charge.dispute.remind has an updated_at of its own; if not, the reminders of a dispute count as one
tested_against: "npm @alexasomba/paystack-node (independent)"

verify:
  hmac: sha512
  header: x-paystack-signature    # the secret is the API's secret key
secret:
  what: the API's secret key, sk_live_... or sk_test_...
  where: Dashboard > Settings > API Keys & Webhooks
  variables: [PAYSTACK_SECRET_KEY, PAYSTACK_SECRET]
setup:
  - Set the webhook URL there; test and live are configured separately.

key:
  - {json: /data/transaction_reference, optional: true}   # the refunded transaction
  - {json: /event}
  - {json: /data/status, optional: true}
  - {first: [{json: /data/updatedAt}, {json: /data/updated_at}], optional: true}
  - first:
      - {json: /data/id}
      - {json: /data/refund_reference}  # refunds have no id
      - {digest: body}                  # pending refunds, invoices and some subscriptions have neither field
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
on_missing_key: forward
lock:
  - key: {first: [{json: /data/subscription_code}, {json: /data/subscription/subscription_code}]}
    continue: true
  - key: {first: [{json: /data/transaction/reference}, {json: /data/transaction_reference}, {json: /data/reference}]}
tags:
  event: {json: /event}
  reference: {json: /data/reference}

handshakes:
  - name: repeatable
    when: {json: /event, in: [subscription.not_renew, customeridentification.failed, dedicatedaccount.assign.failed]}
sender_timeout: 30s
retries:
  for: 72h
  first: 3m
  schedule: every 3 min 4 times, then hourly for 72 h
  disables: unknown
success: ["200"]
response: ignored
notes:
  - Refunds have no data.id, and pending refunds may have no reference either. Two pending refunds of the same amount and payment then count as one event.
  - subscription.not_renew, customeridentification.failed and dedicatedaccount.assign.failed can legitimately repeat with identical bodies. They are verified but not deduplicated.
  - Changing the API key changes this secret immediately. Configure both during the rotation.
  - "A charge.success does not name its subscription, so lock: auto does not make it wait for subscription.create. If they race, lock /data/customer/customer_code instead."

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"charge.success","data":{"id":302961,"domain":"live","status":"success","reference":"qTPrJoy9Bx","amount":10000,"message":null,"gateway_response":"Approved","paid_at":"2024-01-01T10:00:00Z","created_at":"2024-01-01T10:00:00Z","channel":"card","currency":"NGN","ip_address":"192.0.2.10","metadata":{"order_id":"1001"},"fees":150,"log":null,"customer":{"id":68324,"first_name":"Jane","last_name":"Doe","email":"jane@example.com","customer_code":"CUS_qo38as2hpsgk2r0","phone":null},"authorization":{"authorization_code":"AUTH_f5rnfq9p","bin":"408408","last4":"4081","exp_month":"12","exp_year":"2030","card_type":"visa","bank":"Example Bank","country_code":"NG","brand":"visa","reusable":true},"plan":{}}}'
  key: "charge.success/success/%-/#302961"

probe:
  description: an event of the type oncegate.test, which Paystack does not use; its status is failed
  body: '{"event":"oncegate.test","data":{"id":900000000000001,"domain":"test","status":"failed","reference":"oncegate-test","amount":0}}'
  event_id: '900000000000001'
