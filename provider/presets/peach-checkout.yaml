name: peach-checkout
title: Peach Payments Checkout
docs: https://developer.peachpayments.com/docs/checkout-webhooks
payments: true
confidence: low
sources: [https://developer.peachpayments.com/docs/checkout-webhooks, https://developer.peachpayments.com/docs/checkout-authentication]
checked:
  date: "2026-12-24"
  read: [signature, key, statuses, setup]
unconfirmed:
  - whether the request that tries a new URL is signed
  - the signature in a header, which can be switched on since 2026-07
mode: observe
mode_reason: no signed example could be tried, so a genuine delivery might be refused

verify:
  hmac: sha256
  form: signature
  signed: "{fields}"
  fields: {order: sorted, except: [signature]}
secret:
  what: Checkout's secret token
  where: Dashboard > Checkout > API keys
setup:
  - Add the URL to Checkout's webhooks. It has to answer 200 to be saved.

key:
  - {form: result.code}
  - {form: timestamp}
  - {form: checkoutId}
# Nothing stands between names and values in the signed text, so borders can be moved;
# the signature stays the same one.
secondary_key:
  - {form: signature, as: lower}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  reference: {form: merchantTransactionId}

sender_timeout: 10s
retries:
  for: 720h
  schedule: "1, 2, 4, 8, 15, 30 min, 1 h, then daily for 30 days"
  disables: unknown
success: ["200"]
response: ignored
notes:
  - 'Nothing is claimed until the route says so. Once observing has counted no refusal, say "mode: when-verified" or "mode: enforce" there.'
  - A cancelled checkout may still succeed, so checkoutId alone is no key.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: amount=22.50&checkoutId=13d35a4b0aa94a6e8c3d5f6e&currency=ZAR&id=8ac7a4a18cc3f1d2018cc4e5a6b70001&merchantTransactionId=1001&paymentBrand=VISA&paymentType=DB&result.code=000.100.110&result.description=Request+successfully+processed&timestamp=2024-01-01T10%3A00%3A00Z&signature=@signature@
  key: "000.100.110/2024-01-01T10:00:00Z/13d35a4b0aa94a6e8c3d5f6e"

probe:
  description: 'a result with a code that Peach does not have, for an order that nobody has'
  body: 'amount=0.00&checkoutId=oncegate_900000000000001&currency=ZAR&merchantTransactionId=oncegate-test&result.code=999.oncegate.test&timestamp=2026-01-01T00%3A00%3A00Z&signature=@signature@'
  event_id: 'oncegate_900000000000001'
