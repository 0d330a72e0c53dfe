name: nets-easy
title: Nexi Checkout (Nets Easy)
docs: https://developer.nexigroup.com/nexi-checkout/en-EU/api/webhooks/
payments: true
confidence: medium
sources:
  - https://tech.dibspayment.com/easy/api/webhooks
  - https://developer.nexigroup.com/nexi-checkout/en-EU/support/how-many-attempts-are-made-to-deliver-a-webhook
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - whether id stays the same on a retry

verify:
  token: true
  header: Authorization
secret:
  what: a token of letters and digits that you choose
  where: set it as authorization, under notifications.webhooks, when a payment is created
setup:
  - Give the route's public URL, and the same authorization, for each event of each payment.

key:
  - {json: /event}
  - {json: /id}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_mismatch: replay
tags:
  event: {json: /event}
  payment: {json: /data/paymentId}

retries:
  schedule: 10 attempts, with increasing delays
  disables: unknown
success: ["200"]
response: ignored
notes:
  - "If the app generates a different authorization value for each payment, use mode: observe."
  - The secret authenticates the sender, but the body is not signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"01ee00006091b2196937598058c4e488","merchantId":100017120,"timestamp":"2026-03-04T06:06:07.5599+01:00","event":"payment.charge.created.v2","data":{"chargeId":"5a2f00006091b2196937598058c4e4c1","paymentId":"025400006091b1ef6937598058c4e487","paymentMethod":"Visa","amount":{"amount":5500,"currency":"SEK"}}}'
  key: payment.charge.created.v2/01ee00006091b2196937598058c4e488

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"id":"oncegate_900000000000001","merchantId":0,"event":"oncegate.test","data":{}}'
  event_id: oncegate_900000000000001
