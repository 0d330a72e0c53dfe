name: paymongo
title: PayMongo
docs: https://developers.paymongo.com/docs/developer-tools-retry-logic
payments: true
confidence: high
tested_against: "npm paymongo-node"
sources:
  - https://developers.paymongo.com/docs/developer-tools-retry-logic
  - https://developers.paymongo.com/docs/webhook-retry-logic
  - https://developers.paymongo.com/docs/retry-a-webhook-delivery
  - npm paymongo-node
checked:
  date: "2026-12-24"
  read: [signature, key, retries, timeout, statuses, secret]
unconfirmed:
  - whether retries are re-signed, so the timestamp's age is not checked

verify:
  any:
    - hmac: sha256
      header: Paymongo-Signature
      list: ","
      format: "t={time},li={hex}"
      signed: "{time}.{body}"
      time: {unit: s, tolerance: 0s}
    - hmac: sha256
      header: Paymongo-Signature
      list: ","
      format: "t={time},te={hex}"
      signed: "{time}.{body}"
      time: {unit: s, tolerance: 0s}
secret:
  what: the webhook's secret key, whsk_...
  where: Developers > Webhooks > Show Secret
setup:
  - Add a webhook with the route's public URL, and choose its events.

key:
  - {json: /data/id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  type: {json: /data/attributes/type}
  object: {json: /data/attributes/data/id}

sender_timeout: 30s
retries:
  for: 137m
  schedule: 12 retries, exponential backoff
  disables: when 3 events in a row have used up their retries
success: [2xx]
response: must be JSON, with a status from 200 to 209
inbox_response: {header: {Content-Type: application/json}, body: '{}'}
notes:
  - Test mode (te=) and live mode (li=) have separate webhooks and secrets. Give a production route only the live secret.
  - The nested payment ID is shared by all events of the payment.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"data":{"id":"evt_9w6KTxQY3hmuDQaALHoAZnRp","type":"event","attributes":{"type":"payment.paid","livemode":true,"data":{"id":"pay_JMg1rgaUtg5U79rRSjiDUvLr","type":"payment","attributes":{"amount":10000,"currency":"PHP","fee":250,"net_amount":9750,"status":"paid","description":"Order 1001","metadata":{"order_id":"1001"}}},"previous_data":{},"created_at":1772600767,"updated_at":1772600767}}}'
  key: evt_9w6KTxQY3hmuDQaALHoAZnRp

probe:
  description: an event with the invented type or status oncegate.test
  body: '{"data":{"id":"oncegate_900000000000001","type":"event","attributes":{"type":"oncegate.test","livemode":false,"data":{}}}}'
  event_id: oncegate_900000000000001
