name: mpesa-daraja
title: M-Pesa Daraja
docs: https://developer.safaricom.co.ke/Documentation
payments: true
confidence: low
sources: [https://pesakit.landelatech.com/operations/callback-reliability]
checked:
  date: "2026-12-24"
  read: [key]
unconfirmed:
  - the retry rule
mode: observe
mode_reason: callbacks are not signed, so there is nothing to verify; anybody who guesses an ID could claim it first

verify: {none: true}
secret:
  what: none; nothing is signed
setup:
  - Give the URL as CallBackURL with each request, or register it for C2B. Choose a path without mpesa or safaricom in it; such URLs are rejected.

key:
  - {first: [{json: /Body/stkCallback/ResultCode}, {json: /Result/ResultCode}], optional: true}
  - first:
      - {json: /Body/stkCallback/CheckoutRequestID}
      - {json: /TransID}
      - {json: /Result/ConversationID}
key_signed: false
stable_retries: "yes"
stable_resend: none

sender_timeout: 8s
retries:
  for: 24h
  schedule: not published
  disables: unknown
success: ["200"]
response: decides a C2B validation; JSON with ResultCode
needs_app_response: true
notes:
  - A callback that fails may not come again; ask for the state of payments that stay open.
  - With an allow-list of Safaricom's addresses and a secret path one may enforce.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"Body":{"stkCallback":{"MerchantRequestID":"29115-34620561-1","CheckoutRequestID":"ws_CO_191220191020363925","ResultCode":0,"ResultDesc":"The service request is processed successfully.","CallbackMetadata":{"Item":[{"Name":"Amount","Value":2500},{"Name":"MpesaReceiptNumber","Value":"NLJ7RT61SV"},{"Name":"TransactionDate","Value":20191219102115},{"Name":"PhoneNumber","Value":254700000000}]}}}}'
  key: "#0/ws_CO_191220191020363925"

probe:
  description: 'a callback that tells of a failure, for a request that nobody made'
  body: '{"Body":{"stkCallback":{"MerchantRequestID":"oncegate-test","CheckoutRequestID":"oncegate_900000000000001","ResultCode":9999,"ResultDesc":"oncegate test"}}}'
  event_id: 'oncegate_900000000000001'
