# Replace registry.example with your own registry.
image: registry.example/shop:42
oncegate:
  image: registry.example/oncegate:0.1.0
  transaction: false     # loads the PHP agent, for routes with "transaction: true"
  config: |
    version: 1
    upstream: http://127.0.0.1:8080
    namespace: shop
    routes:
      stripe:
        path: /stripe/webhook
        provider: stripe
        secrets: file:/run/secrets/oncegate/stripe
        on_unknown: hold
        store_requests: full     # keep the requests of done events for retries; they may contain personal data
