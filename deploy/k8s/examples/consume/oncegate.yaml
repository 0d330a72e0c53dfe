version: 1
upstream: http://127.0.0.1:8080
namespace: shop
queues:
  enrol:
    kafka: {brokers: "kafka:9092", topic: payments, group: enrol}
    path: /internal/enrol
    key: {json: /payment_event_id}
    secrets: file:/run/secrets/oncegate/queue
    # store_requests: full     # keep the requests of done events for retries; they may contain personal data
