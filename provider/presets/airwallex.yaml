name: airwallex
title: Airwallex
docs: https://www.airwallex.com/docs/developer-tools/webhooks/listen-for-webhook-events
payments: true
confidence: high
tested_against: "vector accepted by airwallex/paymentacceptance-plugin-woocommerce 29407a4"
sources:
  - https://www.airwallex.com/docs/developer-tools/webhooks/webhooks-overview
  - https://www.skills.sh/hookdeck/webhook-skills/airwallex-webhooks
  - https://airwallex.com/docs/developer-tools__view-webhook-events
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - whether retries are re-signed, so the timestamp's age is not checked

verify:
  hmac: sha256
  header: x-signature
  signed: "{time}{body}"
  time: {header: x-timestamp, unit: ms, tolerance: 0s}
secret:
  what: the webhook's secret, exactly as shown
  where: Developer > Webhooks > the webhook
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {json: /account_id, optional: true}
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  type: {json: /name}
  order: {json: /data/object/merchant_order_id}

retries:
  for: 72h
  schedule: exponential backoff, for about 3 days
  disables: unknown
success: ["200"]
response: ignored
notes:
  - Only 200 counts as success.
  - Each notification URL has a secret of its own.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"evt_100_2026030405060712_8321220011893766","name":"payment_intent.succeeded","account_id":"acct_Xk3mP9qLRt2vB7wN","created_at":"2026-03-04T05:06:07+0000","data":{"object":{"id":"int_hkdm7x2p9gq4w8zr1tb","amount":49.9,"captured_amount":49.9,"currency":"USD","merchant_order_id":"order-1001","status":"SUCCEEDED"}}}'
  key: acct_Xk3mP9qLRt2vB7wN/evt_100_2026030405060712_8321220011893766

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"id":"oncegate_900000000000001","name":"oncegate.test","data":{}}'
  event_id: oncegate_900000000000001
