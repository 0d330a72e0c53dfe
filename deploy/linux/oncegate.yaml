# An example of /etc/oncegate/oncegate.yaml. /usr/share/doc/oncegate/docs/guides/manual-setup.md
# explains each line; `oncegate check` says what is wrong with it.
version: 1
state_dir: /var/lib/oncegate
upstream: http://127.0.0.1:8081     # where the app answers; never the address that sends webhooks here
app_limit: 120s                     # 4/3 of PHP-FPM's request_terminate_timeout
mode: observe                       # the first day; then enforce
routes:
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: ${STRIPE_WEBHOOK_SECRET}
    record: full     # keep requests as long as claims, so that `oncegate claims rerun` can forward a done event again; they hold personal data
    tags: {order: {json: /data/object/metadata/order_id}}     # what your app calls an order: oncegate claims ls --tag order=4471
