# What holds where nothing else is said. Read by the same decoder as a
# configuration file, and printed in docs/reference/configuration.md.
version: 1
listen: 127.0.0.1:8080
health: 127.0.0.1:9180
admin: 127.0.0.1:9181
admin_session: 12h
http_server: builtin
store: sqlite
store_timeout: 2s
probe_interval: 1h
max_in_flight: 1024
max_in_flight_bytes: 64MiB
client_body_timeout: 60s
client_body_min_rate: 500
client_body_temp_size: 1GiB
drain_delay: 0s
drain_timeout: 25s
killed_after: 0s
several_hosts: false
log_level: info
log_format: auto
evidence_retention: 35d
mode: enforce
on_missing_key: refuse
on_unknown: retry
attempts: 0
unknown_statuses: [5xx, -503]
record: none
retention: 35d
lease: 30s
app_limit: 120s
max_body: 5MiB
max_answer: 256KiB
