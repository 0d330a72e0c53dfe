name: midtrans
title: Midtrans
docs: https://docs.midtrans.com/reference/handle-notifications
payments: true
confidence: high
tested_against: "published vector"
sources:
  - https://docs.midtrans.com/docs/https-notification-webhooks
  - https://docs.midtrans.com/reference/refund-transaction (two notifications of a refund)
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - the members that tell refunds apart
  - whether the body stays the same, byte by byte, when a notification is tried again (asked for where it lists several refunds)

verify:
  hash: sha512
  json: /signature_key
  signed: "{json:/order_id}{json:/status_code}{json:/gross_amount}{secret}"
  patterns:                     # nothing stands between the values, so their borders could be moved
    "json:/status_code": "[0-9]{3}"
    "json:/gross_amount": '(0|[1-9][0-9]*)(\.[0-9]+)?'
secret:
  what: the server key
  where: Dashboard > Settings > Access Keys
setup:
  - Set the payment notification URL in the settings; sandbox and production have their own.

key:
  - first:                    # a refund is told twice: when it is made, and when the bank has confirmed it
      - {digest: body, when: {json: /refunds/1, present: true}}
      - {json: /refunds/0/bank_confirmed_at}
    optional: true
  - {json: /transaction_status}
  - {json: /status_code, as: text}
  - {json: /fraud_status, optional: true}
  - {json: /refund_amount, optional: true}
  - {json: /transaction_id}
key_signed: false
stable_retries: "yes"
stable_resend: "yes"
on_mismatch: replay           # little of the body is signed, so refusing another would prevent little
tags:
  order: {json: /order_id}
  status: {json: /transaction_status}

sender_timeout: 15s
retries:
  for: 6h
  first: 2m
  schedule: "2, 10, 30, 90, 210 min; fewer after 500, 503, 400, 404"
  final: ["301", "302", "303"]
  disables: unknown
success: [2xx]
# 503 leaves 4 tries, 400 two, anything unnamed five.
statuses: {unverified: 502, unkeyed: 502, mismatch: 502, malformed: 502}
response: ignored
notes:
  - order_id repeats through pending, settlement and refund; it is no key, whatever the documentation says.
  - transaction_status and fraud_status are not signed.
  - "The holder of a notification can move digits between order_id, status_code and gross_amount: require the status_code 200 and the order's own amount, or ask the status API."
  - A refund reaches the app twice, without and with bank_confirmed_at; Midtrans says to act on the second.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"transaction_time":"2020-01-09 18:27:19","transaction_status":"capture","transaction_id":"57d5293c-e65f-4a29-95e4-5959c3fa335b","status_code":"200","signature_key":"@signature@","payment_type":"credit_card","order_id":"Postman-1578568851","merchant_id":"M004123","gross_amount":"10000.00","fraud_status":"accept","currency":"IDR","status_message":"midtrans payment notification","masked_card":"48111111-1114","card_type":"credit","bank":"bni","eci":"05","approval_code":"1578569243927","channel_response_code":"00","channel_response_message":"Approved"}'
  key: "capture/200/accept/%-/57d5293c-e65f-4a29-95e4-5959c3fa335b"

probe:
  description: 'a notification of the status oncegate_test, which Midtrans does not have, for an order that nobody has'
  body: '{"transaction_time":"2026-01-01 00:00:00","transaction_status":"oncegate_test","transaction_id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","status_code":"000","signature_key":"@signature@","payment_type":"oncegate_test","order_id":"oncegate-test","merchant_id":"oncegate-test","gross_amount":"0.00","fraud_status":"deny","currency":"IDR"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
