version: 1
upstream: http://127.0.0.1:8081
namespace: storefront
routes:
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: file:/run/secrets/oncegate/stripe
    on_unknown: hold
