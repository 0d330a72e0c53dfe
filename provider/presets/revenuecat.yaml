name: revenuecat
title: RevenueCat
docs: https://www.revenuecat.com/docs/integrations/webhooks
payments: true
confidence: medium
sources:
  - https://www.revenuecat.com/docs/integrations/webhooks
  - https://www.revenuecat.com/guides/revenuecat-android-sdk/webhooks
  - https://revenuecat.com/docs/integrations/webhooks/event-types-and-fields
  - public implementations, which agree on X-RevenueCat-Webhook-Signature
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses, secret]
unconfirmed:
  - the signature's format, which was not confirmed in RevenueCat's documentation

verify:
  any:
    - token: true
      header: Authorization
    - hmac: sha256
      header: X-RevenueCat-Webhook-Signature
      list: ","
      format: "t={time},v1={hex}"
      signed: "{time}.{body}"
      time: {unit: s, tolerance: 5m}
secret:
  what: the whole value of the Authorization header, with "Bearer " if you typed that; or the signing secret, if signing is on
  where: the project > Integrations > Webhooks
setup:
  - Add a webhook with the route's public URL, and set its Authorization header or switch signing on.

key:
  - {json: /event/id}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay
tags:
  type: {json: /event/type}
  customer: {json: /event/app_user_id}

sender_timeout: 60s
retries:
  for: 155m
  first: 5m
  schedule: 5 retries, after 5, 10, 20, 40 and 80 min
  disables: unknown
success: ["200"]
response: ignored
notes:
  - Only 200 counts as success.
  - If signing is on, configure only the signing secret. The Authorization header does not protect the body.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"api_version":"1.0","event":{"id":"CD489E0E-5D52-4E03-966B-A7F17788E432","type":"RENEWAL","app_id":"app5f2c91d0ab","app_user_id":"user_1001","original_app_user_id":"user_1001","product_id":"pro_monthly","entitlement_ids":["pro"],"period_type":"NORMAL","purchased_at_ms":1772600760000,"expiration_at_ms":1775279160000,"event_timestamp_ms":1772600767000,"environment":"PRODUCTION","store":"APP_STORE","transaction_id":"170000869511114","price":9.99,"currency":"USD"}}'
  key: CD489E0E-5D52-4E03-966B-A7F17788E432

probe:
  description: an event with the invented type or status ONCEGATE_TEST
  body: '{"api_version":"1.0","event":{"id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","type":"ONCEGATE_TEST","app_user_id":"oncegate-test","environment":"SANDBOX"}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
