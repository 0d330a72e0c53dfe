name: worldpay-access
title: Access Worldpay
docs: https://developer.worldpay.com/products/access/events
payments: true
confidence: medium
sources:
  - https://developer.worldpay.com/products/access/events
  - https://docs.worldpay.com/access/products/events/signature
  - https://docs.worldpay.com/access/products/account-payouts/hmac-signature (that it is hex)
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses, secret, setup]
unconfirmed:
  - whether the secret is used as text, as assumed here; no signed example is published
  - whether eventId stays the same on a retry

verify:
  hmac: sha256
  header: Event-Signature
  list: ","
  format: "{any}/SHA256/{hex}"    # starts with the key ID; two signatures are sent during rotation
secret:
  what: the shared secret for Event-Signature; list both during a rotation
  where: from your Implementation Manager
setup:
  - Have your Implementation Manager add the URL, and switch the Event-Signature header on.

key:
  - {json: /eventId}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  reference: {json: /eventDetails/transactionReference}

sender_timeout: 10s
retries:
  for: 168h
  first: 15m
  schedule: for a week, delays from 15 min to 2 h
  disables: unknown
content_types: [application/*+json]
success: ["200"]
response: ignored
notes:
  - 'Events are unsigned, and therefore rejected, until Worldpay enables signing. Until then, set "mode: observe" on the route, or use "run: turns" without a secret.'
  - Only 200 counts as success, and a failing event delays later ones.

sample:
  method: POST
  header: {Content-Type: application/vnd.worldpay.events-v1.hal+json}
  body: '{"eventId":"bb55ca5a-e05c-47e1-8e94-e88bac1a0a17","eventTimestamp":"2024-01-01T10:00:00.000Z","eventDetails":{"type":"authorized","transactionReference":"1001","classification":"payment","downstreamReference":"3378700001","date":"2024-01-01","amount":{"value":2500,"currencyCode":"EUR"},"_links":{"payment":{"href":""}}}}'
  key: bb55ca5a-e05c-47e1-8e94-e88bac1a0a17

probe:
  description: an event of the type oncegateTest, which Worldpay does not use
  body: '{"eventId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","eventTimestamp":"2026-01-01T00:00:00.000Z","eventDetails":{"type":"oncegateTest","transactionReference":"oncegate-test"}}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
