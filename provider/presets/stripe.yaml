name: stripe
title: Stripe
docs: https://docs.stripe.com/webhooks
dashboard_url: https://dashboard.stripe.com/{key.prefix}events/{key.last}
payments: true
confidence: high
tested_against: github.com/stripe/stripe-go/v87
sources:
  - https://docs.stripe.com/webhooks
  - github.com/stripe/stripe-go webhook/client.go
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - how long Stripe waits for a response (not published; 10 s is the shortest figure given by others)

verify:
  hmac: sha256
  header: Stripe-Signature
  list: ","
  format: "t={time},v1={hex}"
  signed: "{time}.{body}"
  time: {unit: s, tolerance: 5m}
  encoding: text                # the whole secret, whsec_ included, is the key
secret:
  what: the endpoint's signing secret, whsec_... (not an API key)
  where: Dashboard > Developers > Webhooks > the endpoint > Signing secret
setup:
  - Add an endpoint with the route's public URL and choose its events. A redirect counts as a failure.

key:
  - {json: /account, optional: true}    # the connected account, on Connect endpoints
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
lock:
  - key: {first: [{json: /data/object/subscription}, {json: /data/object/parent/subscription_details/subscription}]}
    continue: true
  - {key: {json: /data/object/payment_intent}, continue: true}
  - {key: {json: /data/object/invoice}, continue: true}
  # A checkout session, payment intent, charge, invoice or subscription, in a snapshot or thin event.
  - {key: {json: /data/object/id}, when: {json: /data/object/id, matches: &objects "(cs|pi|ch|py|in|sub)_.+"}}
  - {key: {json: /related_object/id}, when: {json: /related_object/id, matches: *objects}}
tags:
  type: {json: /type}
  object: {json: /data/object/id}
  payment: {json: /data/object/payment_intent}
  customer:
    first:
      - {json: /data/object/customer}
      - {json: /data/object/id, when: {json: /data/object/object, equals: customer}}
      - {json: /data/previous_attributes/customer}   # a detached payment method
  amount_minor: {first: [{json: /data/object/amount}, {json: /data/object/amount_total}, {json: /data/object/total}]}
  currency: {json: /data/object/currency}

handshakes:
  - name: test                    # all test events from the dashboard share one ID
    when: {json: /id, equals: evt_00000000000000}
sender_timeout: 10s
retries:
  for: 72h
  schedule: exponential backoff for up to 3 days in live mode; 3 attempts over a few hours in a sandbox
  disables: possibly, after days of failures
success: [2xx]
changes_on_retry:
  - body field pending_webhooks
  - Stripe-Signature (each retry is re-signed)
response: ignored
notes:
  - Live mode, each sandbox and `stripe listen` have different secrets.
  - request.id, request.idempotency_key, data.object.id and created are shared by several events, so none is a safe key.
  - Each endpoint, such as one for Connect or a new API version, has its own secret. Give each a route, even if they share a URL.
  - If two endpoints send the same events to one handler, delete one or give their routes one scope. A copy that the app ignores then marks the event as done.
  - The thin and snapshot copies of an event have different IDs, and only the API links them, so both run.
  - "Since API version 2025-03-31, an invoice and its payment intent share no ID, so lock: auto does not make them wait for each other. A thin event locks only the object that it names."

sample:
  method: POST
  header: {Content-Type: application/json; charset=utf-8}
  body: |
    {
      "id": "evt_1NxV5y2eZvKYlo2C8wT9pQ4Z",
      "object": "event",
      "created": 1700000000,
      "data": {
        "object": {
          "id": "in_1NxV5x2eZvKYlo2C", "object": "invoice", "metadata": {"order_id": "1001"}, "account_country": "US",
          "account_name": "Example Shop", "amount_due": 2500, "amount_overpaid": 0, "amount_paid": 2500,
          "amount_remaining": 0, "amount_shipping": 0, "application": null, "attempt_count": 1, "attempted": true,
          "auto_advance": false, "automatic_tax": {"enabled": false, "liability": null, "status": null},
          "billing_reason": "subscription_cycle", "collection_method": "charge_automatically", "created": 1699996400,
          "currency": "usd", "custom_fields": null, "customer": "cus_OkzQ4f7Lr2Vb9N", "customer_address": null,
          "customer_email": "jane@example.com", "customer_name": "Jane Doe", "customer_phone": null,
          "customer_shipping": null, "customer_tax_exempt": "none", "customer_tax_ids": [],
          "default_payment_method": null, "default_tax_rates": [], "description": null, "discounts": [],
          "due_date": null, "effective_at": 1700000000, "ending_balance": 0,
          "hosted_invoice_url": "https://invoice.stripe.com/i/example",
          "invoice_pdf": "https://pay.stripe.com/invoice/example/pdf", "issuer": {"type": "self"},
          "lines": {
            "object": "list",
            "data": [{
              "id": "il_1NxV5x2eZvKYlo2C", "object": "line_item", "amount": 2500, "currency": "usd",
              "description": "1 x Course (at $25.00 / month)", "discount_amounts": [], "discountable": true,
              "discounts": [], "invoice": "in_1NxV5x2eZvKYlo2C", "livemode": false, "metadata": {},
              "parent": {
                "type": "subscription_item_details",
                "subscription_item_details": {
                  "proration": false, "subscription": "sub_1NmGh22eZvKYlo2C",
                  "subscription_item": "si_OZPq8d3Kx5Tn1M"
                }
              },
              "period": {"start": 1699996400, "end": 1702588400},
              "pricing": {
                "type": "price_details",
                "price_details": {"price": "price_1NmGf02eZvKYlo2C", "product": "prod_OZPo6h2Jw4Sm9L"},
                "unit_amount_decimal": "2500"
              },
              "quantity": 1, "taxes": []
            }],
            "has_more": false, "total_count": 1, "url": "/v1/invoices/in_1NxV5x2eZvKYlo2C/lines"
          },
          "livemode": false, "next_payment_attempt": null, "number": "7C1E5A02-0002",
          "parent": {
            "type": "subscription_details", "quote_details": null,
            "subscription_details": {"metadata": {}, "subscription": "sub_1NmGh22eZvKYlo2C"}
          },
          "period_end": 1699996400, "period_start": 1697318000, "receipt_number": null, "starting_balance": 0,
          "status": "paid",
          "status_transitions": {
            "finalized_at": 1700000000, "marked_uncollectible_at": null, "paid_at": 1700000000, "voided_at": null
          },
          "subtotal": 2500, "subtotal_excluding_tax": 2500, "total": 2500, "total_discount_amounts": [],
          "total_excluding_tax": 2500, "total_taxes": []
        }
      },
      "livemode": false,
      "pending_webhooks": 2,
      "type": "invoice.paid",
      "api_version": "2025-08-27.basil",
      "request": {"id": "req_Zk3mQ8rT1vXy7B", "idempotency_key": null}
    }
  retry: |
    {
      "id": "evt_1NxV5y2eZvKYlo2C8wT9pQ4Z",
      "object": "event",
      "created": 1700000000,
      "data": {
        "object": {
          "id": "in_1NxV5x2eZvKYlo2C", "object": "invoice", "metadata": {"order_id": "1001"}, "account_country": "US",
          "account_name": "Example Shop", "amount_due": 2500, "amount_overpaid": 0, "amount_paid": 2500,
          "amount_remaining": 0, "amount_shipping": 0, "application": null, "attempt_count": 1, "attempted": true,
          "auto_advance": false, "automatic_tax": {"enabled": false, "liability": null, "status": null},
          "billing_reason": "subscription_cycle", "collection_method": "charge_automatically", "created": 1699996400,
          "currency": "usd", "custom_fields": null, "customer": "cus_OkzQ4f7Lr2Vb9N", "customer_address": null,
          "customer_email": "jane@example.com", "customer_name": "Jane Doe", "customer_phone": null,
          "customer_shipping": null, "customer_tax_exempt": "none", "customer_tax_ids": [],
          "default_payment_method": null, "default_tax_rates": [], "description": null, "discounts": [],
          "due_date": null, "effective_at": 1700000000, "ending_balance": 0,
          "hosted_invoice_url": "https://invoice.stripe.com/i/example",
          "invoice_pdf": "https://pay.stripe.com/invoice/example/pdf", "issuer": {"type": "self"},
          "lines": {
            "object": "list",
            "data": [{
              "id": "il_1NxV5x2eZvKYlo2C", "object": "line_item", "amount": 2500, "currency": "usd",
              "description": "1 x Course (at $25.00 / month)", "discount_amounts": [], "discountable": true,
              "discounts": [], "invoice": "in_1NxV5x2eZvKYlo2C", "livemode": false, "metadata": {},
              "parent": {
                "type": "subscription_item_details",
                "subscription_item_details": {
                  "proration": false, "subscription": "sub_1NmGh22eZvKYlo2C",
                  "subscription_item": "si_OZPq8d3Kx5Tn1M"
                }
              },
              "period": {"start": 1699996400, "end": 1702588400},
              "pricing": {
                "type": "price_details",
                "price_details": {"price": "price_1NmGf02eZvKYlo2C", "product": "prod_OZPo6h2Jw4Sm9L"},
                "unit_amount_decimal": "2500"
              },
              "quantity": 1, "taxes": []
            }],
            "has_more": false, "total_count": 1, "url": "/v1/invoices/in_1NxV5x2eZvKYlo2C/lines"
          },
          "livemode": false, "next_payment_attempt": null, "number": "7C1E5A02-0002",
          "parent": {
            "type": "subscription_details", "quote_details": null,
            "subscription_details": {"metadata": {}, "subscription": "sub_1NmGh22eZvKYlo2C"}
          },
          "period_end": 1699996400, "period_start": 1697318000, "receipt_number": null, "starting_balance": 0,
          "status": "paid",
          "status_transitions": {
            "finalized_at": 1700000000, "marked_uncollectible_at": null, "paid_at": 1700000000, "voided_at": null
          },
          "subtotal": 2500, "subtotal_excluding_tax": 2500, "total": 2500, "total_discount_amounts": [],
          "total_excluding_tax": 2500, "total_taxes": []
        }
      },
      "livemode": false,
      "pending_webhooks": 1,
      "type": "invoice.paid",
      "api_version": "2025-08-27.basil",
      "request": {"id": "req_Zk3mQ8rT1vXy7B", "idempotency_key": null}
    }
  key: evt_1NxV5y2eZvKYlo2C8wT9pQ4Z

probe:
  description: an event of the type oncegate.test, which Stripe does not use
  body: '{"id":"evt_oncegate_900000000000001","object":"event","api_version":"2020-08-27","created":1767225600,"data":{"object":{"id":"oncegate_test","object":"oncegate_test"}},"livemode":false,"pending_webhooks":1,"type":"oncegate.test"}'
  event_id: 'evt_oncegate_900000000000001'
