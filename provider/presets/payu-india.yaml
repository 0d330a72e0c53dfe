name: payu-india
title: PayU India
docs: https://docs.payu.in/docs/webhook-events-and-sample-payloads
payments: true
confidence: medium
tested_against: "npm payu-websdk"
sources:
  - https://docs.payu.in/docs/webhook-events-and-sample-payloads
  - https://docs.payu.in/docs/transaction-callback-1
  - https://docs.payu.in/docs/webhooks-for-refunds
  - https://docs.payu.in/reference/refund-status-callback
  - npm payu-websdk
  - https://docs.payu.in/reference/webhooks (the retries, read in a copy)
checked:
  date: "2026-12-24"
  read: [signature, key]

verify:
  any:
    - hash: sha512
      form: hash
      signed: "[{form:additionalCharges}|]{secret}|{form:status}||||||{form:udf5?}|{form:udf4?}|{form:udf3?}\
        |{form:udf2?}|{form:udf1?}|{form:email?}|{form:firstname?}|{form:productinfo?}|{form:amount}\
        |{form:txnid}|{form:key}"
    - hash: sha512
      form: hash
      signed: "[{form:additionalCharges}|]{secret}|{form:status}|{form:splitInfo}||||||{form:udf5?}|{form:udf4?}\
        |{form:udf3?}|{form:udf2?}|{form:udf1?}|{form:email?}|{form:firstname?}|{form:productinfo?}\
        |{form:amount}|{form:txnid}|{form:key}"
secret:
  what: the merchant's salt
  where: Dashboard > Developers > API keys
  variables: [PAYU_MERCHANT_SALT, PAYU_SALT]
setup:
  - Create webhooks for successful and failed payments with the route's public URL. Give refunds and disputes another
    path.

key:
  - {form: status}
  - {form: txnid}
  - {form: mihpayid}
secondary_key:
  - {form: txnid, optional: true, when: {form: status, equals: success}}
  - {form: key, optional: true, when: {form: status, equals: success}}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay
tags:
  order: {form: txnid}
  status: {form: status}

retries:
  schedule: 3 retries, at unknown times
  disables: unknown
success: ["200"]
response: ignored
notes:
  - Notifications about refunds and disputes are JSON without a hash, and are rejected here.
  - The buyer's browser receives the same hash, which does not cover mihpayid. A successful txnid therefore runs once per account, regardless of mihpayid.
  - Do not point surl or furl at this route, or browsers would receive the webhook's stored response.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: 'mihpayid=27553361001&mode=UPI&status=success&key=gtKFFx&txnid=order-1001&amount=499.00&productinfo=Shoes&firstname=Buyer&email=buyer%40example.com&udf1=&unmappedstatus=captured&hash=@signature@'
  key: success/order-1001/27553361001
  event_id: "1001"

probe:
  description: an event with the invented type or status oncegate_test
  body: 'mihpayid=900000000000001&status=oncegate_test&key=oncegate&txnid=oncegate-test&amount=0.00&hash=@signature@'
  event_id: "900000000000001"
