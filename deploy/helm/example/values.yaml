# Replace registry.example with your own registry.
image: registry.example/shop:42
gateway: ""     # the name of a Gateway, to use an HTTPRoute instead of an Ingress
oncegate:
  image: registry.example/oncegate:0.1.0
  traffic: webhooks     # or none, or all
  env: [{name: ONCEGATE_TERMINATION_GRACE_PERIOD, value: 60s}]
  agent: false     # loads the PHP agent, for routes with "agent: track"
  config: |
    version: 1
    upstream: http://127.0.0.1:8080
    trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]     # narrow this to your ingress
    namespace: shop
    public_url: https://shop.example
    mode: observe
    probe_exact_url: true
    routes:
      stripe:
        path: /stripe/webhook
        provider: stripe
        lock: auto
        secrets: file:/run/secrets/oncegate/stripe
        store_requests: full     # keep the requests of done events for retries; they may contain personal data
