name: gumroad
title: Gumroad
docs: https://gumroad.com/ping
payments: true
confidence: high
sources:
  - github.com/antiwork/gumroad app/sidekiq/post_to_individual_ping_endpoint_worker.rb
  - https://raw.githubusercontent.com/antiwork/gumroad/main/app/javascript/components/ApiDocumentation/Endpoints/ResourceSubscriptions.tsx
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses]

verify:
  token: true
  query: token
secret:
  what: a long random token that you choose; deliveries are not signed
  where: add it to the webhook's URL as ?token=...
setup:
  - Under Settings > Advanced > Ping, or as a resource subscription, enter the route's public URL with ?token=...

key:
  - {form: resource_name, optional: true}
  - {form: refunded, optional: true}
  - {form: disputed, optional: true}
  - {form: dispute_won, optional: true}
  - {form: sale_id}
key_signed: false
stable_retries: "yes"
stable_resend: none
on_missing_key: forward
on_mismatch: replay
tags:
  type: {form: resource_name}
  order: {form: order_number}

handshakes:
  - name: test
    when: {form: test, equals: "true"}
  - name: partial-refund
    when:
      all:
        - {form: resource_name, equals: refund}
        - {form: refunded, equals: "false"}
sender_timeout: 5s
retries:
  for: 14m
  schedule: after 1, 3 and 10 min, and only after 499, 500, 502, 503 or 504; not after a timeout
  final: ["4xx"]
  disables: unknown
success: [2xx]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
changes_on_retry:
  - the field retry_count in the body
response: ignored
notes:
  - "Gumroad signs nothing: ask its API for the sale before you deliver."
  - A test ping repeats the last real sale, with test=true; it is forwarded each time, and never claimed.
  - Partial refunds, a subscription's changes, and pings that are sent as JSON are forwarded without deduplication.

sample:
  method: POST
  target: /gumroad?token=@signature@
  header: {Content-Type: application/x-www-form-urlencoded}
  body: 'seller_id=kL0paVL2SdmJSYsN&product_name=Course&email=buyer%40example.com&price=2900&currency=usd&quantity=1&order_number=524459935&sale_id=FO8TXNdvxYabdavG97YZQ&sale_timestamp=2026-03-04T05%3A06%3A07Z&resource_name=sale&refunded=false&disputed=false&dispute_won=false'
  retry: 'seller_id=kL0paVL2SdmJSYsN&product_name=Course&email=buyer%40example.com&price=2900&currency=usd&quantity=1&order_number=524459935&sale_id=FO8TXNdvxYabdavG97YZQ&sale_timestamp=2026-03-04T05%3A06%3A07Z&resource_name=sale&refunded=false&disputed=false&dispute_won=false&retry_count=1'
  key: sale/false/false/false/FO8TXNdvxYabdavG97YZQ

probe:
  description: an event with the invented type or status oncegate_test
  body: 'resource_name=oncegate_test&sale_id=oncegate_900000000000001&seller_id=oncegate-test&price=0'
  event_id: oncegate_900000000000001
