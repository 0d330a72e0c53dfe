name: shippo
title: Shippo
docs: https://docs.goshippo.com/docs/tracking/webhooks/
payments: false
confidence: low
sources:
  - public receivers, which agree on Shippo-Auth-Signature
checked:
  date: "2026-12-24"
  read: [signature]
unconfirmed:
  - whether a retry has the same bytes

verify:
  any:
    - hmac: sha256
      header: Shippo-Auth-Signature
      list: ","
      format: "t={time},v1={hex}"
      signed: "{time}.{body}"
      time: {unit: s, tolerance: 5m}
    - token: true
      query: token
secret:
  what: the HMAC secret; or, without one, a long random text of your own
  where: Shippo's support gives it out; your own you write into the URL, as ?token=...
setup:
  - Under Settings > Webhooks, add the route's public URL.

key:
  - {json: /event}
  - {first: [{json: /data/tracking_number}, {json: /data/object_id}]}
  - {digest: body}   # which bears the times of its changes
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  tracking: {json: /data/tracking_number}

sender_timeout: 3s
retries:
  schedule: 2 more, after 408, 429 and 5xx
  final: ["4xx but 408, 429"]
  disables: unknown
success: [2xx]
# A wrong secret, once put right, should cost no event.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - There is no event ID. Notices of batches are forwarded unclaimed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"track_updated","test":false,"data":{"carrier":"usps","tracking_number":"9205590164917312751089","tracking_status":{"object_id":"ce48ff3d52a34e91b77aa98370182624","status":"DELIVERED","status_date":"2026-03-04T05:06:07Z"},"metadata":"order-1001"}}'
  key: track_updated/9205590164917312751089/sha256-793c2f04279aedb50588ce4696d8a2fb156141bf350925ddd6c36c99bdddc780
  event_id: ce48ff3d52a34e91b77aa98370182624

probe:
  description: an event of the type or status oncegate_test, which Shippo does not have
  body: '{"event":"oncegate_test","test":true,"data":{"object_id":"oncegate_900000000000001"}}'
  event_id: oncegate_900000000000001
