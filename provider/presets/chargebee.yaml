name: chargebee
title: Chargebee
docs: https://www.chargebee.com/docs/billing/2.0/site-configuration/webhook_settings
payments: true
confidence: high
tested_against: "npm chargebee"
sources:
  - github.com/chargebee/chargebee-go webhook/auth.go
  - https://apidocs.chargebee.com/docs/api/events
  - https://www.chargebee.com/docs/2.0/webhook_settings.html
checked:
  date: "2026-12-24"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - how long Chargebee waits

verify:
  basic: true
secret:
  what: a user and password of your choice, as user:password
  where: Settings > Configure Chargebee > API Keys and Webhooks > Webhooks
setup:
  - Add the webhook, and protect its URL with basic authentication.

key:
  - {json: /id}
key_signed: false
stable_retries: "yes"
stable_resend: "yes"
on_mismatch: replay           # the unsigned body includes the delivery status, which changes
tags:
  type: {json: /event_type}

sender_timeout: 20s
retries:
  for: 80h
  first: 2m
  schedule: after 2, 6, 30 min, 1, 5 h, 1, 2 days
  disables: unknown
success: [2xx]
response: ignored
notes:
  - Basic authentication identifies the sender, but nothing is signed.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"ev_16BHbhF4s42tO2lK","occurred_at":1702578601,"source":"admin_console","object":"event","api_version":"v2","event_type":"subscription_created","content":{"subscription":{"id":"sub_1","object":"subscription","customer_id":"cust_1","status":"active","billing_period":1,"billing_period_unit":"month","currency_code":"USD","current_term_start":1702578601,"current_term_end":1705257001,"next_billing_at":1705257001,"created_at":1702578601,"resource_version":1702578601123,"deleted":false,"subscription_items":[{"item_price_id":"course-USD-monthly","item_type":"plan","quantity":1,"unit_price":2500,"amount":2500}]},"customer":{"object":"customer","id":"cust_1","first_name":"Jane","last_name":"Doe","email":"jane@example.com","auto_collection":"on"},"invoice":{"object":"invoice","id":"1001","customer_id":"cust_1","subscription_id":"sub_1","status":"paid","total":2500,"amount_paid":2500,"amount_due":0,"currency_code":"USD"}},"webhook_status":"scheduled"}'
  key: ev_16BHbhF4s42tO2lK

probe:
  description: an event of the type oncegate_test, which Chargebee does not use
  body: '{"id":"ev_oncegate_900000000000001","occurred_at":1767225600,"source":"oncegate_test","object":"event","api_version":"v2","event_type":"oncegate_test","content":{}}'
  event_id: 'ev_oncegate_900000000000001'
