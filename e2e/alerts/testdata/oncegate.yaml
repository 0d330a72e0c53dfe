# This configuration produces the inbox, object lock and queue metrics, which the demo lacks.
version: 1
listen: 127.0.0.1:0
health: 127.0.0.1:0
admin: 127.0.0.1:0
routes:
  inbox: {path: /inbox, verify: none, key: {json: /id}, mode: inbox, app_checks_time: false}
  locks: {path: /locks, verify: none, key: {json: /id}, lock: {key: {json: /order}}}
queues:
  enrol: {path: /enrol, kafka: {brokers: ["127.0.0.1:1"], topic: payments, group: enrol}}
