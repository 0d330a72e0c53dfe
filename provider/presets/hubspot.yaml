name: hubspot
title: HubSpot
docs: https://developers.hubspot.com/docs/apps/developer-platform/build-apps/authentication/request-validation
payments: false
confidence: medium
tested_against: "npm @hubspot/api-client, published vectors"
sources: [https://developers.hubspot.com/docs/apps/developer-platform/build-apps/authentication/request-validation, github.com/HubSpot/hubspot-api-nodejs src/utils/signature.ts]
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses]
unconfirmed:
  - whether a batch keeps its composition on a retry
  - whether two association changes, which have no objectId, can share eventId and occurredAt; they would count as one event

verify:
  any:
    - hmac: sha256                # version 3
      header: X-HubSpot-Signature-v3
      format: "{base64}"
      signed: "{method}{url}{body}{time}"
      decode: "%3A %2F %3F %40 %21 %24 %27 %28 %29 %2A %2C %3B"
      time: {header: X-HubSpot-Request-Timestamp, unit: ms, tolerance: 5m}
    - hash: sha256                # version 2: workflows and custom actions
      header: X-HubSpot-Signature
      signed: "{secret}{method}{url}{body}"
      forbidden_headers: [X-HubSpot-Signature-v3]
    - hash: sha256                # version 1
      header: X-HubSpot-Signature
      signed: "{secret}{body}"
      forbidden_headers: [X-HubSpot-Signature-v3]
secret:
  what: the app's client secret (not an access token)
  where: the app's settings > Auth
  variables: [HUBSPOT_CLIENT_SECRET]
setup:
  - Set the target URL under the app's Webhooks, and activate its subscriptions.

each: "#"
split_batches: true
allow_single_event: true                      # a workflow sends one object
key:
  - {json: /portalId, optional: true}
  - {json: /subscriptionId, optional: true}
  - {json: /objectId, optional: true}
  - {first: [{json: /occurredAt}, {json: /callbackId}]}
  - {json: /propertyName, optional: true}
  - {first: [{json: /eventId}, {json: /callbackId}]}   # callbackId is for custom actions; plain workflow webhooks have neither ID
key_signed: true
on_missing_key: forward
stable_retries: "yes"
stable_resend: none

sender_timeout: 5s
retries:
  for: 24h
  schedule: up to 10 retries over about 24 h
  final: ["400", "401", "403", "404", "405"]
  disables: unknown
query_fields: ["*"]               # the signature covers the URL
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, malformed: 503}
changes_on_retry:
  - body field attemptNumber in every item, and therefore the signature
response: ignored
notes:
  - eventId alone is not promised to be unique.
  - A workflow webhook contains the contact or deal but no event ID, and two runs may send identical bodies. It is verified but not deduplicated.
  - public_url must be the URL that HubSpot calls.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '[{"eventId":3816279340,"subscriptionId":12345,"portalId":62515,"occurredAt":1564113600000,"subscriptionType":"contact.creation","attemptNumber":0,"objectId":123,"changeSource":"CRM","changeFlag":"NEW","appId":54321}]'
  retry: '[{"eventId":3816279340,"subscriptionId":12345,"portalId":62515,"occurredAt":1564113600000,"subscriptionType":"contact.creation","attemptNumber":1,"objectId":123,"changeSource":"CRM","changeFlag":"NEW","appId":54321}]'
  key: "#62515/#12345/#123/#1564113600000/%-/#3816279340"

probe:
  description: an event of the subscription type oncegate.test, which HubSpot does not use
  body: '[{"eventId":900000000000001,"subscriptionId":0,"portalId":0,"occurredAt":1767225600000,"subscriptionType":"oncegate.test","attemptNumber":0,"objectId":0,"changeSource":"ONCEGATE_TEST","appId":0}]'
  event_id: '900000000000001'
