name: google-play-rtdn
title: Google Play developer notifications
docs: https://developer.android.com/google/play/billing/rtdn-reference
payments: true
confidence: medium
tested_against: "npm google-auth-library"
sources:
  - https://developer.android.com/google/play/billing/rtdn-reference
checked:
  date: "2026-12"
  read: [signature, key]

params:
  audience:
    description: the audience set on the push subscription, or the endpoint's URL if none is set
    type: text
    required: true
    example: https://shop.example/play
  service_account:
    description: the e-mail address of the push subscription's service account
    type: email
    required: true
    example: push@project.iam.gserviceaccount.com

verify:
  jwt: RS256
  header: Authorization
  format: "Bearer {jwt}"
  claims:
    issuer: [https://accounts.google.com, accounts.google.com]
    audience: "{param:audience}"
    equals: {email: "{param:service_account}", email_verified: "true"}
  keys: {url: "https://www.googleapis.com/oauth2/v3/certs", hosts: [www.googleapis.com]}
secret:
  what: none; keys are fetched from www.googleapis.com
setup:
  - Name a Pub/Sub topic in the Play Console, under Monetization setup.
  - Give it a push subscription to the route's public URL, with authentication and without payload unwrapping.

key:
  - {json: /subscription, optional: true}
  - {json: /message/messageId}
key_signed: false
stable_retries: "yes"
stable_resend: unknown
on_mismatch: replay

sender_timeout: 10s
retries:
  for: 168h
  schedule: set on the subscription; 7 days by default
  disables: never
success: ["102", "200", "201", "202", "204"]
changes_on_retry:
  - Authorization; and body field deliveryAttempt if there is a dead-letter topic
response: ignored
notes:
  - The token authenticates the sender, but the body is not signed. Check with the Play Developer API before granting anything.
  - A change that Google publishes twice has two messageIds, and runs twice.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"message":{"data":"eyJ2ZXJzaW9uIjoiMS4wIiwicGFja2FnZU5hbWUiOiJjb20uZXhhbXBsZS5zaG9wIiwiZXZlbnRUaW1lTWlsbGlzIjoiMTc3MjYwMDc2NzAwMCIsInN1YnNjcmlwdGlvbk5vdGlmaWNhdGlvbiI6eyJ2ZXJzaW9uIjoiMS4wIiwibm90aWZpY2F0aW9uVHlwZSI6MiwicHVyY2hhc2VUb2tlbiI6ImhrZG1mcGFsY2IifX0=","messageId":"13696934694512877","publishTime":"2026-03-04T05:06:07.120Z"},"subscription":"projects/shop/subscriptions/play"}'
  key: projects%2Fshop%2Fsubscriptions%2Fplay/13696934694512877

probe:
  description: a message without a notification, for a nonexistent subscription
  body: '{"message":{"data":"e30=","messageId":"900000000000001","publishTime":"2026-01-01T00:00:00Z"},"subscription":"projects/oncegate-test/subscriptions/oncegate-test"}'
  event_id: "900000000000001"
