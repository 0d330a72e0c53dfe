name: coinbase-commerce
title: Coinbase Commerce
docs: https://docs.cdp.coinbase.com/commerce/docs/webhooks
payments: true
confidence: high
tested_against: "npm coinbase-commerce-node"
sources: [github.com/coinbase/coinbase-commerce-node lib/Webhook.js, https://docs.cdp.coinbase.com/commerce/docs/webhooks-fields]
checked:
  date: "2026-11"
  read: [signature, key, retries]
unconfirmed:
  - whether the service is still running

verify:
  hmac: sha256
  header: X-CC-Webhook-Signature
secret:
  what: the shared secret of the webhooks
  where: Settings > Notifications > Show shared secret
setup:
  - Add the endpoint under Settings > Notifications.

key:
  - {json: /event/id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /event/type}
  charge: {json: /event/data/code}

sender_timeout: 10s
retries:
  for: 72h
  schedule: exponential backoff for 3 days
  disables: unknown
success: ["200"]
changes_on_retry:
  - body fields attempt_number and scheduled_for, and therefore the signature
response: ignored
notes:
  - Coinbase Business replaced Commerce in March 2026. Its deliveries use X-Hook0-Signature and need the coinbase-business preset.
  - The top-level id identifies the delivery, not the event.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":1,"scheduled_for":"2017-01-31T20:50:02Z","attempt_number":1,"event":{"id":"24934862-d980-46cb-9402-43c81b0cdba6","type":"charge:created","api_version":"2018-03-22","data":{"code":"66BEOV2A","id":"f765421f-2451-4afb-a513-aac6c819fba9","resource":"charge","name":"Course","description":"Order 1001","hosted_url":"https://commerce.coinbase.com/charges/66BEOV2A","expires_at":"2017-01-31T21:49:02Z","timeline":[{"time":"2017-01-31T20:49:02Z","status":"NEW"}],"metadata":{"order_id":"1001"},"pricing_type":"fixed_price","pricing":{"local":{"amount":"25.00","currency":"USD"}},"payments":[]},"resource":"event","created_at":"2017-01-31T20:49:02Z"}}'
  retry: '{"id":1,"scheduled_for":"2017-01-31T20:55:02Z","attempt_number":2,"event":{"id":"24934862-d980-46cb-9402-43c81b0cdba6","type":"charge:created","api_version":"2018-03-22","data":{"code":"66BEOV2A","id":"f765421f-2451-4afb-a513-aac6c819fba9","resource":"charge","name":"Course","description":"Order 1001","hosted_url":"https://commerce.coinbase.com/charges/66BEOV2A","expires_at":"2017-01-31T21:49:02Z","timeline":[{"time":"2017-01-31T20:49:02Z","status":"NEW"}],"metadata":{"order_id":"1001"},"pricing_type":"fixed_price","pricing":{"local":{"amount":"25.00","currency":"USD"}},"payments":[]},"resource":"event","created_at":"2017-01-31T20:49:02Z"}}'
  key: 24934862-d980-46cb-9402-43c81b0cdba6

probe:
  description: an event of the type oncegate:test, which Coinbase does not use
  body: '{"id":0,"scheduled_for":"2026-01-01T00:00:00Z","attempt_number":1,"event":{"id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","type":"oncegate:test","api_version":"2018-03-22","data":{"code":"ONCEGATE"}}}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
