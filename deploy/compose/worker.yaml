# Protects a Laravel queue worker. Copy this file into your project as compose.oncegate-worker.yaml,
# and list it after compose.oncegate.yaml. See docs/guides/containers.md.
configs:
  oncegate-jobs:
    content: &config |
      scopes:
        jobs: {app_limit: 10m}     # at least the longest job timeout

services:
  # Jobs have their own oncegate and store, so they continue while nginx is recreated or scaled.
  oncegate:
    image: oncegate:0.1.0
    labels:
      oncegate.config: *config     # otherwise `up` ignores a change to it
    environment:
      ONCEGATE_NAMESPACE: ${COMPOSE_PROJECT_NAME}-jobs
      ONCEGATE_NOTIFY: ${ONCEGATE_NOTIFY:-}
    configs:
    - {source: oncegate-jobs, target: /etc/oncegate/oncegate.yaml}
    volumes:
    - oncegate-jobs:/var/lib/oncegate     # if you delete it, jobs can run again
    - oncegate-socket:/run/oncegate
    restart: unless-stopped

  worker:
    command: [php, /oncegate/php/artisan, "queue:work", --tries=3, --timeout=60]
    group_add: ["65532"]     # the group that may use oncegate's socket
    volumes:
    - oncegate:/oncegate:ro
    - oncegate-socket:/run/oncegate:ro
    depends_on:
      oncegate: {condition: service_started, restart: true}     # stop first, or the last job's outcome is lost
      oncegate-files: {condition: service_completed_successfully, restart: true}
    restart: unless-stopped

volumes:
  oncegate-jobs:
  oncegate-socket:
    driver_opts: {type: tmpfs, device: tmpfs, o: "uid=65532,mode=755"}
