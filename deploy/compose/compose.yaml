# Runs oncegate in front of an app. Only oncegate publishes a port. Put the signing secret
# in a file named stripe.secret next to this one, make it readable by user 65532, and run:
#
#   docker compose up
services:
  oncegate:
    image: oncegate:0.1.0
    build:
      context: ../..
      args:
        GO_IMAGE: ${GO_IMAGE:-golang:1.26}
        VERSION: 0.1.0
    ports:
    - "8080:8080"
    volumes:
    - ./oncegate.yaml:/etc/oncegate/oncegate.yaml:ro
    - oncegate-state:/var/lib/oncegate
    secrets: [stripe]
    # This makes Compose stop oncegate first, so that running requests can finish.
    depends_on: [app]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 256m
    restart: unless-stopped
    # Allow for drain_timeout plus store_timeout plus 10s.
    stop_grace_period: 40s
    environment:
      ONCEGATE_TERMINATION_GRACE_PERIOD: 40s
  app:
    image: registry.example/shop:42
    stop_grace_period: 60s
    expose: ["8080"]
    restart: unless-stopped
volumes:
  oncegate-state:
secrets:
  stripe:
    file: ./stripe.secret
