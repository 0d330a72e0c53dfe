name: google-pubsub
title: Google Cloud Pub/Sub push
docs: https://cloud.google.com/pubsub/docs/authenticate-push-subscriptions
payments: false
confidence: medium
tested_against: "npm google-auth-library"
sources: [https://cloud.google.com/pubsub/docs/push]
checked:
  date: "2026-11"
  read: [signature, key]
unconfirmed:
  - the header names of unwrapped messages

params:
  audience: {description: "the audience set on the push subscription, or the endpoint's URL if none is set", type: text, required: true, example: "https://shop.example/pubsub"}
  service_account: {description: the e-mail address of the subscription's service account, type: email, required: true, example: push@project.iam.gserviceaccount.com}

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
  what: none; keys are fetched from Google, and audience and service_account identify your tokens
setup:
  - Create a push subscription with authentication on and payload unwrapping off. Set its acknowledgement deadline above the app's processing time.

key:
  - {json: /subscription, optional: true}
  - {json: /message/messageId}
key_signed: false
stable_retries: "yes"
stable_resend: "yes"
on_mismatch: replay           # deliveryAttempt changes, and the body is not signed

sender_timeout: 10s
retries:
  for: 168h
  schedule: immediately or with exponential backoff, as set on the subscription, for 7 days
  disables: never; it slows down
success: ["102", "200", "201", "202", "204"]
changes_on_retry:
  - Authorization; and body field deliveryAttempt if there is a dead-letter topic
response: ignored
notes:
  - The token authenticates the sender, but the body is not signed.
  - A message that is published twice has two messageIds and runs twice.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"message":{"attributes":{"order":"1001"},"data":"eyJpZCI6MX0=","messageId":"2070443601311540","message_id":"2070443601311540","publishTime":"2021-02-26T19:13:55.749Z"},"subscription":"projects/myproject/subscriptions/mysubscription"}'
  key: projects%2Fmyproject%2Fsubscriptions%2Fmysubscription/2070443601311540

probe:
  description: a message without data, for a nonexistent subscription
  body: '{"message":{"attributes":{"oncegate":"test"},"data":"","messageId":"900000000000001","message_id":"900000000000001","publishTime":"2026-01-01T00:00:00.000Z"},"subscription":"projects/oncegate-test/subscriptions/oncegate-test"}'
  event_id: '900000000000001'
