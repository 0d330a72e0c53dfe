name: adobe-sign
title: Adobe Acrobat Sign
docs: https://opensource.adobe.com/acrobat-sign/developer_guide/webhookapis.html
payments: false
confidence: medium
sources:
  - github.com/AdobeDocs/adobe-sign webhooks.md
  - github.com/AdobeDocs/adobe-sign (the retries)
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout]

verify:
  token: true
  query: token
secret:
  what: a long random token that you choose; deliveries are not signed
  where: add it to the webhook's URL as ?token=...
setup:
  - Create a webhook with the route's public URL and ?token=... The app must echo the client ID in every response, including for GET requests.

key:
  - {json: /webhookId, optional: true}
  - {json: /webhookNotificationId}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_mismatch: replay
tags:
  event: {json: /event}
  agreement: {json: /agreement/id}

handshakes:
  - name: verification
    methods: [GET]
    when: {method: true, equals: GET}
sender_timeout: 10s
retries:
  for: 72h
  schedule: doubling from 1 min
  disables: after 72 h of failures, if no delivery has succeeded for 7 days
success: [2xx]
replay_headers: X-AdobeSign-ClientId
response: must echo the client ID, in X-AdobeSign-ClientId or as xAdobeSignClientId in JSON
needs_app_response: true
notes:
  - Adobe treats a 2xx without the client ID as a failure. The app must return the ID, and oncegate includes it in replays.
  - X-AdobeSign-ClientId is not secret and does not authenticate the sender.
  - If notifications include the signed documents, raise max_body.

sample:
  method: POST
  target: /adobe-sign?token=@signature@
  header:
    Content-Type: application/json
    X-AdobeSign-ClientId: UB7E5BXCXY
  body: '{"webhookId":"CBJCHBCAABAA7xK2mQ9pLw4Rt","webhookNotificationId":"d20d758a-f8b2-41f3-8f34-0b5c7e9a1d62","event":"AGREEMENT_WORKFLOW_COMPLETED","eventDate":"2026-03-04T05:06:07Z","eventResourceType":"agreement","agreement":{"id":"CBJCHBCAABAA3nV8sYd5Qz1Fc","name":"Contract 1001","status":"SIGNED"}}'
  key: CBJCHBCAABAA7xK2mQ9pLw4Rt/d20d758a-f8b2-41f3-8f34-0b5c7e9a1d62

probe:
  description: an event with the invented type or status ONCEGATE_TEST
  header:
    X-AdobeSign-ClientId: oncegate
  body: '{"webhookNotificationId":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","event":"ONCEGATE_TEST"}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
