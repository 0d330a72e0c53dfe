name: paddle-classic
title: Paddle Classic
docs: https://developer.paddle.com/webhook-reference/verifying-webhooks
payments: true
confidence: medium
tested_against: "npm verify-paddle-webhook (independent)"
sources:
  - https://developer.paddle.com/webhook-reference/verifying-webhooks
  - https://gist.github.com/whitej031788/f5b519d39fbf618c086340dd26bfe3c6
  - https://github.com/Dennor/go-paddle
  - github.com/hookdeck/webhook-samples providers/paddleclassic
checked:
  date: "2026-12-24"
  read: [signature, key, secret]
unconfirmed:
  - whether alert_id stays the same on a retry
  - the retry schedule

verify:
  rsa: sha1
  form: p_signature
  format: "{base64}"
  signed: "{fields}"
  fields: {order: sorted, except: p_signature, encode: php}
secret:
  what: your account's public key, in PEM
  where: Developer Tools > Public Key
setup:
  - Under Developer Tools > Events, enter the route's public URL and choose the alerts.

key:
  - {form: alert_name}
  - {form: alert_id}
key_signed: true
stable_retries: "yes"
stable_resend: unknown
on_missing_key: forward
tags:
  type: {form: alert_name}
  order: {form: order_id}

sender_timeout: 10s
retries:
  for: 72h
  schedule: every 15 min for up to 3 days
  disables: unknown
success: ["200"]
response: ignored for alerts; given to the buyer for fulfillment
needs_app_response: true
notes:
  - Paddle Billing is another product; its preset is paddle.
  - Fulfillment webhooks have no alert_id, and their response is the buyer's license. They are verified but not deduplicated.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: 'alert_id=1534261303&alert_name=subscription_payment_succeeded&currency=USD&email=buyer%40example.com&event_time=2026-03-04+05%3A06%3A07&order_id=41255-1001&passthrough=%7B%22billable_id%22%3A7%7D&quantity=1&sale_gross=29.00&status=active&subscription_id=502198&p_signature=@signature@'
  key: subscription_payment_succeeded/1534261303

probe:
  description: an event with the invented type or status oncegate_test
  body: 'alert_id=900000000000001&alert_name=oncegate_test&p_signature=@signature@'
  event_id: "900000000000001"
