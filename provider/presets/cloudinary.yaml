name: cloudinary
title: Cloudinary
docs: https://cloudinary.com/documentation/notification_signatures
payments: false
confidence: medium
tested_against: "npm cloudinary"
sources:
  - github.com/cloudinary/cloudinary_npm lib/utils/index.js
  - https://cloudinary.com/documentation/notification_signatures
checked:
  date: "2026-12"
  read: [signature, secret]
unconfirmed:
  - whether a retry has an identical body
  - the retry schedule

verify:
  any:
    - hash: sha1
      header: X-Cld-Signature
      signed: "{body}{time}{secret}"
      time: {header: X-Cld-Timestamp, unit: s, tolerance: 2h}
    - hash: sha256
      header: X-Cld-Signature
      signed: "{body}{time}{secret}"
      time: {header: X-Cld-Timestamp, unit: s, tolerance: 2h}
secret:
  what: the API secret of the key that is set for notifications
  where: Console > Settings > API Keys
setup:
  - Under Settings > Webhook Notifications, add the route's public URL.

key:
  - {json: /notification_type}
  - first:
      - {json: /request_id}
      - {json: /batch_id}
      - {json: /notification_context/triggered_at}
      - {json: /timestamp}
  - {digest: body}   # one request can cause several notifications
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  type: {json: /notification_type}
  asset: {json: /public_id}

sender_timeout: 20s
retries:
  for: 18m
  first: 3m
  schedule: 3 retries, after 3, 6 and 9 min
  disables: unknown
query_fields: ["*"]               # apps can set a URL in each API call
success: ["200"]
response: ignored
notes:
  - If you have several API keys, the key that signs notifications may differ from the one that the app uses.
  - Notifications with neither an ID nor a time are forwarded without deduplication.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"notification_type":"upload","timestamp":"2026-03-04T05:06:07+00:00","request_id":"71763d4cacf19521f5691a02c8b143b1","asset_id":"ede59e6d3befdc65a8adc2f381c0f96f","public_id":"shoes","version":1772600767,"format":"jpg","resource_type":"image","bytes":120253}'
  key: upload/71763d4cacf19521f5691a02c8b143b1/sha256-f187e157316e18883fca6af27167958bfccb6f358bea1bd0958e35ef3d872208
  event_id: 71763d4cacf19521f5691a02c8b143b1

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"notification_type":"oncegate_test","request_id":"oncegate_900000000000001"}'
  event_id: oncegate_900000000000001
