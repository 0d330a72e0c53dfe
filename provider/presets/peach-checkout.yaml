name: peach-checkout
title: Peach Payments Checkout
docs: https://developer.peachpayments.com/docs/checkout-webhooks
payments: true
confidence: medium
tested_against: "vector accepted by Peach's WooCommerce plugin 4.0.7"
sources:
  - https://developer.peachpayments.com/docs/checkout-webhooks
  - https://developer.peachpayments.com/docs/checkout-authentication
  - https://wordpress.org/plugins/wc-peach-payments-gateway
checked:
  date: "2026-12-24"
  read: [signature, key, statuses, setup]
unconfirmed:
  - the signature in a header, which can be switched on since 2026-07
  - the retry schedule
mode: observe
mode_reason: the unsigned request that tests a new URL would be rejected, and so would JSON deliveries

verify:
  hmac: sha256
  form: signature
  signed: "{fields}"
  fields: {order: sorted, except: [signature]}
secret:
  what: Checkout's secret token
  where: Dashboard > Checkout > API keys
setup:
  - Add the URL to Checkout's webhooks. It must respond with 200 before it can be saved.

key:
  - {form: result.code}
  - {form: timestamp}
  - {form: checkoutId}
# The signed text has no separators, so characters can be moved between fields without changing the
# signature. Run each signature only once.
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
  schedule: after 1, 2, 4, 8, 15, 30 min, 1 h, then daily for 30 days
  disables: unknown
query_fields: ["*"]               # apps and plugins can set a URL for each payment
success: ["200"]
response: ignored
notes:
  - 'The route only observes by default. If it reports no would-be rejections, set "mode: enforce".'
  - A cancelled checkout may still succeed, so checkoutId alone is not a safe key.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: amount=22.50&checkoutId=13d35a4b0aa94a6e8c3d5f6e&currency=ZAR&id=8ac7a4a18cc3f1d2018cc4e5a6b70001&merchantTransactionId=1001&paymentBrand=VISA&paymentType=DB&result.code=000.100.110&result.description=Request+successfully+processed&timestamp=2024-01-01T10%3A00%3A00Z&signature=@signature@
  key: "000.100.110/2024-01-01T10:00:00Z/13d35a4b0aa94a6e8c3d5f6e"

probe:
  description: a result with a code that Peach does not use, for a nonexistent order
  body: 'amount=0.00&checkoutId=oncegate_900000000000001&currency=ZAR&merchantTransactionId=oncegate-test&result.code=999.oncegate.test&timestamp=2026-01-01T00%3A00%3A00Z&signature=@signature@'
  event_id: 'oncegate_900000000000001'
