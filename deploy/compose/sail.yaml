# Puts oncegate in front of Laravel Sail. Copy this file into your project as
# compose.oncegate.yaml. See docs/guides/containers.md.
services:
  oncegate:
    image: oncegate:0.1.0
    command: [serve, --keep-serving]
    environment:
      ONCEGATE_UPSTREAM: http://laravel.test
      ONCEGATE_ROUTES: stripe=/stripe/webhook
      STRIPE_WEBHOOK_SECRET: ${STRIPE_WEBHOOK_SECRET}
      ONCEGATE_NAMESPACE: shop
      ONCEGATE_ADMIN: ":9181"
    ports:
    - "${APP_PORT:-80}:8080"
    - "127.0.0.1:9181:9181"     # the dashboard
    volumes:
    - oncegate-state:/var/lib/oncegate
    networks: [sail]
    depends_on: [laravel.test]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 256m
    stop_grace_period: 40s     # lets running deliveries finish

  laravel.test:
    ports: !override     # repeat every port of this service, except port 80
    - "${VITE_PORT:-5173}:${VITE_PORT:-5173}"

volumes:
  oncegate-state:
