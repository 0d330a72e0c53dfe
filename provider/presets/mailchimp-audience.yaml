name: mailchimp-audience
title: Mailchimp audience webhooks
docs: https://mailchimp.com/developer/marketing/guides/sync-audience-data-webhooks/
payments: false
confidence: medium
sources:
  - public implementations, which agree on X-Mailchimp-Signature
checked:
  date: "2026-12-24"
  read: [signature]
unconfirmed:
  - whether a retry has an identical body
  - the retry schedule

verify:
  any:
    - hmac: sha256
      header: X-Mailchimp-Signature
      list: ","
      format: "t={time},v1={hex}"
      signed: "{time}.{body}"
      time: {unit: s, tolerance: 5m}
    - token: true
      query: token
secret:
  what: the webhook's signing secret or, for an unsigned webhook, a long random token that you choose
  where: shown once when the webhook is created; add your own token to the URL as ?token=...
setup:
  - Under Audience > Settings > Webhooks, add the route's public URL.

key:
  - {form: type}
  - {form: fired_at}
  - {digest: body}
key_signed: false
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
on_mismatch: replay
tags:
  type: {form: type}

handshakes:
  - name: url-check
    methods: [GET]
    unsigned: true
    when: {method: true, equals: GET}
sender_timeout: 10s
retries:
  for: 75m
  schedule: with increasing delays
  disables: unknown
success: ["200"]
response: ignored
notes:
  - There is no event ID; data[id] identifies the subscriber. Two identical changes within a second count as one event.
  - The app must respond to a GET with 200 when the webhook is added.

sample:
  method: POST
  header: {Content-Type: application/x-www-form-urlencoded}
  body: 'type=subscribe&fired_at=2026-03-04+05%3A06%3A07&data%5Bid%5D=8a25ff1d98&data%5Blist_id%5D=a6b5da1054&data%5Bemail%5D=buyer%40example.com&data%5Bemail_type%5D=html'
  key: subscribe/2026-03-04%2005:06:07/sha256-5080a28b5219cc40cc6bcded296c3c04dc8796a2bac96abdbd531477ffb1ec9a
  event_id: 8a25ff1d98

probe:
  description: an event with the invented type or status oncegate_test
  body: 'type=oncegate_test&fired_at=2026-01-01+00%3A00%3A00&data%5Bid%5D=oncegate_900000000000001'
  event_id: oncegate_900000000000001
