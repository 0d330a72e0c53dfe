name: shippo
title: Shippo
docs: https://docs.goshippo.com/docs/tracking/webhooks/
payments: false
confidence: low
sources:
  - public implementations, which agree on Shippo-Auth-Signature
checked:
  date: "2026-12-24"
  read: [signature]
unconfirmed:
  - whether a retry has an identical body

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
  what: the HMAC secret or, if you have none, a long random token that you choose
  where: ask Shippo's support for the HMAC secret; add your own token to the URL as ?token=...
setup:
  - Under Settings > Webhooks, add the route's public URL.

key:
  - {json: /event}
  - {first: [{json: /data/tracking_number}, {json: /data/object_id}]}
  - {digest: body}   # the body includes the time of each change
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  tracking: {json: /data/tracking_number}

sender_timeout: 3s
retries:
  schedule: 2 retries, after 408, 429 and 5xx
  final: ["4xx but 408, 429"]
  disables: unknown
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - There is no event ID. Notifications about batches are forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"event":"track_updated","test":false,"data":{"carrier":"usps","tracking_number":"9205590164917312751089","tracking_status":{"object_id":"ce48ff3d52a34e91b77aa98370182624","status":"DELIVERED","status_date":"2026-03-04T05:06:07Z"},"metadata":"order-1001"}}'
  key: track_updated/9205590164917312751089/sha256-793c2f04279aedb50588ce4696d8a2fb156141bf350925ddd6c36c99bdddc780
  event_id: ce48ff3d52a34e91b77aa98370182624

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"event":"oncegate_test","test":true,"data":{"object_id":"oncegate_900000000000001"}}'
  event_id: oncegate_900000000000001
