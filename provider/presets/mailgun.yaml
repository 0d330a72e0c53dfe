name: mailgun
title: Mailgun
docs: https://documentation.mailgun.com/docs/mailgun/user-manual/webhooks/securing-webhooks
payments: false
confidence: medium
tested_against: "github.com/mailgun/mailgun-go/v5"
sources:
  - https://documentation.mailgun.com/docs/mailgun/user-manual/receive-forward-store/receive-http
  - https://documentation.mailgun.com/docs/mailgun/user-manual/webhooks/webhook-retries
  - github.com/mailgun/mailgun-go webhooks.go
  - github.com/invoiceninja/invoiceninja app/Jobs/Mailgun/ProcessMailgunWebhook.php (a captured "opened" test event)
  - github.com/henryavila/email-tracking tests/Unit/Events/ClickedEmailEventTest.php (the "clicked" test event has the same ID and time)
  - github.com/mailgun/documentation source/user_manual.rst (delivery notifications are not retried)
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses]
unconfirmed:
  - whether token and timestamp stay the same on a retry

verify:
  any:                                        # the event itself is not signed
    - hmac: sha256
      json: /signature/signature
      signed: "{time}{json:/signature/token}"
      time: {json: /signature/timestamp, unit: s, tolerance: 0s}
    - hmac: sha256                            # messages of a route's forward(), and older webhooks
      form: signature
      signed: "{time}{form:token}"
      time: {form: timestamp, unit: s, tolerance: 0s}
secret:
  what: the HTTP webhook signing key (not an API key)
  where: Sending > Webhooks
setup:
  - Add the URL for each kind of event of the domain.

key:
  - {first: [{form: timestamp}, {json: /event-data/timestamp}]}   # the ID is unique only within a day
  - {first: [{form: token}, {json: /event-data/id}]}
key_signed: false
stable_retries: unknown       # stable for JSON events
stable_resend: none
on_mismatch: replay           # the signature is in the body and may change
tags:
  event: {json: /event-data/event}
  recipient: {json: /event-data/recipient}

handshakes:
  - name: test                    # the opened, clicked and unsubscribed test events share an ID and a 2018 timestamp
    when: {all: [{json: /event-data/id, equals: Ase7i2zsRYeDXztHGENqRA}, {json: /event-data/timestamp, equals: "1521243339.873676"}]}
sender_timeout: 10s
retries:
  for: 8h
  first: 5m
  schedule: after 5, 10, 15 min, 1, 2, 4 h; none for delivery notifications
  final: ["406"]
  disables: unknown
success: ["200"]
max_body: 30MiB
changes_on_retry:
  - body field signature (not confirmed)
response: ignored
notes:
  - "Delivery notifications are never retried. If you subscribe to them, set on_store_outage: forward and on_overload: forward on the route."
  - Forwarded messages and older webhooks are forms, up to 25 MB with attachments. Their key is the signed token, because email senders control Message-Id.
  - The signature covers only a timestamp and a token, so anyone who captures a delivery can attach a different event to it.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"signature":{"timestamp":"@time@","token":"bc63ba3a0b9a3c2d4c8a5d9f2b6e7c1d8f4a3b2c1d0e9f8a7b","signature":"@signature@"},"event-data":{"event":"opened","timestamp":1529006854.329574,"id":"DACSsAdVSeGpLid7TN03WA","recipient":"alice@example.com","log-level":"info","recipient-domain":"example.com","ip":"192.0.2.10","tags":["receipt"],"user-variables":{"order_id":"1001"},"geolocation":{"country":"US","region":"KY","city":"Louisville"},"client-info":{"client-name":"Firefox","client-os":"Linux","client-type":"browser","device-type":"desktop"},"message":{"headers":{"message-id":"20180614.1001@shop.example"}}}}'
  key: "#1529006854.329574/DACSsAdVSeGpLid7TN03WA"

probe:
  description: an event oncegate-test, which Mailgun does not use
  body: '{"signature":{"timestamp":"@time@","token":"00000000000000000000000000000000000000000000000000","signature":"@signature@"},"event-data":{"event":"oncegate-test","timestamp":1767225600.5,"id":"oncegate_900000000000001","recipient":"oncegate-test@example.invalid"}}'
  event_id: 'oncegate_900000000000001'
