# Sends webhooks from Traefik 3 through oncegate. Copy this file into your project as
# compose.oncegate.yaml. See docs/guides/compose.md.
#
# Replace the host shop.example, the proxy's network "proxy", and your app's service "web", its port
# 8000 and its router "shop". Both rules must have the same pattern. For your own path, put \b.*
# between its segments. For another route, add its pattern after a |.
#
# With Traefik 2, replace each PathRegexp(...) with this, or the site goes down:
# Path(`/{p:(?is).*stripe\b.*webhook\b.*|oncegate-ping}`)
services:
  oncegate:
    image: oncegate:0.1.0
    command: [serve, --keep-serving]
    environment:
      STRIPE_WEBHOOK_SECRET: ${STRIPE_WEBHOOK_SECRET}
      ONCEGATE_NOTIFY: ${ONCEGATE_NOTIFY:-}
      ONCEGATE_ADMIN: ":9181"
      # On a shared network, "web" alone can be another project's app.
      ONCEGATE_UPSTREAM: http://web.${COMPOSE_PROJECT_NAME}_default:8000
    ports:
    - "127.0.0.1:9181:9181"     # the dashboard
    volumes:
    - ./oncegate.yaml:/etc/oncegate/oncegate.yaml:ro
    - oncegate:/var/lib/oncegate     # if you delete it, duplicates can run again
    networks: [default, proxy]
    depends_on: [web]
    healthcheck: {disable: true}     # Traefik would wait for it after each restart
    restart: unless-stopped
    stop_grace_period: 40s
    labels:     # each name contains the project's, because Traefik would merge two projects' services
    - traefik.enable=true
    - traefik.docker.network=proxy
    - traefik.http.routers.${COMPOSE_PROJECT_NAME}-hooks.rule=Host(`shop.example`) && PathRegexp(`(?is)stripe\b.*webhook\b|^/oncegate-ping$$`)
    - traefik.http.services.${COMPOSE_PROJECT_NAME}-hooks.loadbalancer.server.port=8080
    # Repeat the entrypoints, tls and middlewares of your app's router. If the app's labels define a
    # middleware, define a copy here. Otherwise webhooks get status 404 during each deploy of the app.
    # - traefik.http.routers.${COMPOSE_PROJECT_NAME}-hooks.entrypoints=websecure
    # - traefik.http.routers.${COMPOSE_PROJECT_NAME}-hooks.tls.certresolver=letsencrypt
    # - traefik.http.routers.${COMPOSE_PROJECT_NAME}-hooks.middlewares=${COMPOSE_PROJECT_NAME}-hooks-compress
    # - traefik.http.middlewares.${COMPOSE_PROJECT_NAME}-hooks-compress.compress=true

  web:
    networks: [default, proxy]
    labels:     # replaces your router's rule, so that no webhook reaches the app while oncegate restarts
    - traefik.http.routers.shop.rule=(Host(`shop.example`)) && !PathRegexp(`(?is)stripe\b.*webhook\b|^/oncegate-ping$$`)
    # The priority is the length of your old rule. The longer rule would otherwise outrank your other routers.
    - traefik.http.routers.shop.priority=20

volumes:
  oncegate:
