# An example of /etc/oncegate/oncegate.yaml. Validate it with `oncegate check`. The settings
# are explained in /usr/share/doc/oncegate/docs/reference/configuration.md.
version: 1
state_dir: /var/lib/oncegate
upstream: http://127.0.0.1:8081     # the app's internal address, not its public one
app_limit: 120s                     # longest possible request; oncegate doctor suggests a value
mode: observe                       # change to enforce once signatures verify
routes:
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: ${STRIPE_WEBHOOK_SECRET}
    lock: auto               # events about one payment run one at a time
    store_requests: full     # keep the requests of done events for retries; they may contain personal data
    tags: {order: {json: /data/object/metadata/order_id}}     # search with: oncegate events list --tag order=4471
