name: authorize-net
title: Authorize.Net
docs: https://developer.authorize.net/api/reference/features/webhooks.html
payments: true
confidence: low
sources:
  - https://developer.authorize.net/api/reference/features/webhooks.html
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-11"
  read: [signature]
unconfirmed:
  - whether the signature key is used as text (as assumed here) or as hex; public implementations differ
  - the retry schedule
tested_against: "published vector (independent)"

verify:
  any:
    - {hmac: sha512, header: X-ANET-Signature, format: "sha512={HEX}"}
    - {hmac: sha512, header: X-ANET-Signature, format: "sha512={HEX}", encoding: hex}
secret:
  what: the signature key of 128 hex digits, not the transaction key
  where: Merchant Interface > Account > Settings > API Credentials & Keys
  variables: [AUTHORIZE_NET_SIGNATURE_KEY, AUTHORIZENET_SIGNATURE_KEY]
setup:
  - Create a signature key; then add the endpoint under Account > Settings > Webhooks and set it active.

key:
  - {json: /notificationId}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /eventType}
  object: {json: /payload/id}

sender_timeout: 10s
retries:
  for: 216h
  first: 3m
  schedule: 3 retries 3 min apart, then 3 retries 8 h apart, then 4 retries 48 h apart
  disables: after the last retry
  one_event_disables: true
success: ["200"]
response: ignored
notes:
  - Without a signature key there is no signature at all.
  - payload.id identifies the transaction and is shared by several events, so it is not a safe key.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"notificationId":"d0e8e7fe-c3e7-4add-a480-27bc5ce28a18","eventType":"net.authorize.payment.authcapture.created","eventDate":"2017-03-29T20:48:02.0080095Z","webhookId":"63d6fea2-aa13-4b1d-a204-f5fbc15942b7","payload":{"entityName":"transaction","id":"60020981676","responseCode":1,"authCode":"LZ6I19","avsResponse":"Y","authAmount":45.5,"invoiceNumber":"1001","merchantReferenceId":"order-1001"}}'
  key: d0e8e7fe-c3e7-4add-a480-27bc5ce28a18

probe:
  description: an event of the type net.authorize.oncegate.test, which Authorize.net does not use
  body: '{"notificationId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","eventType":"net.authorize.oncegate.test","eventDate":"2026-01-01T00:00:00.0000000Z","webhookId":"00000000-0000-0000-0000-000000000000","payload":{"entityName":"oncegate_test","id":"0"}}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
