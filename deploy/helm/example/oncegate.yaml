version: 1
upstream: http://127.0.0.1:8080
trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
probe_exact_url: true
mode: observe
routes:
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: file:/run/secrets/oncegate/stripe
    lock: auto
