name: easypost
title: EasyPost
docs: https://docs.easypost.com/docs/webhooks
payments: false
confidence: medium
tested_against: "npm @easypost/api"
sources:
  - github.com/EasyPost/easypost-go webhook.go
  - https://www.easypost.com/if-the-customers-webhook-url-goes-down-how-does-easypost-respond
  - https://support.easypost.com/hc/en-us/articles/360040154392
checked:
  date: "2026-12-24"
  read: [signature, key, retries, statuses]

verify:
  hmac: sha256
  header: X-Hmac-Signature
  format: "hmac-sha256-hex={hex}"
  encoding: nfkd
secret:
  what: the webhook's secret, which you choose
  where: Account Settings > Webhooks & Events, or webhook_secret in the API
setup:
  - Add a webhook with the route's public URL and a secret; without one nothing is signed.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  type: {json: /description}
  tracking: {json: /result/tracking_code}

sender_timeout: 7s
retries:
  for: 24h
  schedule: with increasing delays
  disables: unknown
success: [2xx]
changes_on_retry:
  - body fields pending_urls and completed_urls
response: ignored
notes:
  - result.id identifies the tracker, and repeats with each scan.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"evt_55f53eb2f3a011ee8c1d3f9a27b64e10","object":"Event","mode":"production","description":"tracker.updated","status":"pending","previous_attributes":{"status":"in_transit"},"result":{"id":"trk_c8e0edb5bb284caa934a0d3db23a148z","object":"Tracker","tracking_code":"9400110898825022579493","status":"delivered","carrier":"USPS"}}'
  key: evt_55f53eb2f3a011ee8c1d3f9a27b64e10

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"id":"oncegate_900000000000001","mode":"test","description":"oncegate.test","result":{}}'
  event_id: oncegate_900000000000001
