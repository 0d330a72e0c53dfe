name: mollie
title: Mollie events
docs: https://docs.mollie.com/reference/webhooks-new
payments: true
confidence: medium
sources:
  - github.com/mollie/mollie-api-php src/Webhooks/SignatureValidator.php
  - https://docs.mollie.com/reference/webhooks-new
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-12-24"
  read: [signature, key, timeout, setup]
unconfirmed:
  - the retry schedule
tested_against: "npm mollie-api-typescript"

verify:
  any:
    - {hmac: sha256, header: X-Mollie-Signature, list: ",", format: "sha256={hex}"}    # sent twice during secret rotation; a proxy may join the two
    - {hmac: sha256, header: X-Mollie-Signature, format: "{hex}"}
secret:
  what: the webhook's signing secret (not an API key)
  where: Dashboard > Developers > Webhooks; shown when it is created
setup:
  - Create a webhook and choose its event types.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /type}
  entity: {json: /entityId}

sender_timeout: 15s
retries:
  for: 26h
  schedule: not published for events
  disables: may block a webhook that keeps failing
success: ["200"]
response: ignored
notes:
  - Classic webhooks (id=tr_...) have no signature; see mollie-classic.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"resource":"event","id":"event_GvJ8WHrp5isUdRub9CJyH","type":"payment-link.paid","entityId":"pl_qng5gbbv8NAZ5gpM5ZYgx","createdAt":"2024-12-16T15:57:04.0Z","_embedded":{"entity":{"resource":"payment-link","id":"pl_qng5gbbv8NAZ5gpM5ZYgx","profileId":"pfl_D96wnsu869","mode":"test","description":"Order 1001","amount":{"currency":"EUR","value":"24.95"},"archived":false,"reusable":false,"redirectUrl":"https://shop.example/thanks","createdAt":"2024-12-16T15:50:00+00:00","paidAt":"2024-12-16T15:57:04+00:00","expiresAt":null}},"_links":{"entity":{"href":"https://api.mollie.com/v2/payment-links/pl_qng5gbbv8NAZ5gpM5ZYgx","type":"application/hal+json"}}}'
  key: event_GvJ8WHrp5isUdRub9CJyH

probe:
  description: an event of the type oncegate.test, which Mollie does not use
  body: '{"resource":"event","id":"event_oncegate_900000000000001","type":"oncegate.test","entityId":"oncegate_test","createdAt":"2026-01-01T00:00:00.0Z"}'
  event_id: 'event_oncegate_900000000000001'
