name: workos
title: WorkOS
docs: https://workos.com/docs/events/data-syncing/webhooks
payments: false
confidence: medium
tested_against: "npm @workos-inc/node"
sources: [github.com/workos/workos-go webhook_verification.go]
checked:
  date: "2026-11"
  read: [signature]
unconfirmed:
  - the retry schedule

verify:
  hmac: sha256
  header: WorkOS-Signature
  list: ","
  format: "t={time},v1={hex}"
  signed: "{time}.{body}"
  time: {unit: ms, tolerance: 5m}   # milliseconds, in a header that looks like Stripe's
secret:
  what: the endpoint's secret
  where: Dashboard > Webhooks > the endpoint
setup:
  - Create an endpoint and choose its events.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
tags:
  event: {json: /event}

sender_timeout: 10s
retries:
  for: 72h
  schedule: exponential backoff over days
  disables: unknown
success: [2xx]
changes_on_retry:
  - WorkOS-Signature
response: ignored
notes:
  - Staging and production have different secrets.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"event_01J7QRF0KJWR2N0X9Z8Y7W6V5T","event":"dsync.user.created","data":{"id":"directory_user_01E1X1B89NH8Z3SDFJR4H7RGX7","object":"directory_user","directory_id":"directory_01ECAZ4NV9QMV47GW873HDCX74","organization_id":"org_01EZTR6WYX1A0DSE2CYMGXQ24Y","idp_id":"8931","email":"jane@example.com","first_name":"Jane","last_name":"Doe","state":"active","role":{"slug":"member"},"custom_attributes":{},"raw_attributes":{},"created_at":"2024-01-01T10:00:00Z","updated_at":"2024-01-01T10:00:00Z"},"created_at":"2024-01-01T10:00:00.000Z"}'
  key: event_01J7QRF0KJWR2N0X9Z8Y7W6V5T

probe:
  description: an event of the type oncegate.test, which WorkOS does not use
  body: '{"id":"event_oncegate_900000000000001","event":"oncegate.test","data":{"id":"oncegate_test"},"created_at":"2026-01-01T00:00:00.000Z"}'
  event_id: 'event_oncegate_900000000000001'
