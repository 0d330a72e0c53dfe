# Traefik is in front of nginx, and a worker runs the app's jobs.
services:
  app:
    build: .
    env_file: app.env
    command: [php-fpm, --nodaemonize, --fpm-config, /etc/php-fpm.conf]
    stop_signal: SIGQUIT
    scale: ${REPLICAS:-1}
  worker:
    build: .
    env_file: app.env
    command: [php, artisan, "queue:work"]
    user: www-data
  nginx:
    image: localhost/nginx
    volumes: ["./conf:/etc/nginx/conf.d:ro"]
    scale: ${REPLICAS:-1}
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.docker.network: ${PROXY_NETWORK}
      traefik.http.routers.shop.rule: Host(`${SITE_HOST}`)
      traefik.http.services.shop.loadbalancer.server.port: 80
    depends_on: [app]
networks:
  proxy: {external: true, name: "${PROXY_NETWORK}"}
