# Two replicas of the app are behind a proxy, whose network other projects share.
services:
  web:
    image: localhost/node
    command: [node, server.js]
    environment: {LEDGER: /data/ledger}
    volumes: ["./server.js:/srv/server.js:ro", "./mounted:/data"]
    scale: 2
    networks: [default, proxy]
    labels:
    - traefik.enable=true
    - traefik.docker.network=${PROXY_NETWORK}
    - traefik.http.routers.${COMPOSE_PROJECT_NAME}.rule=Host(`${SITE_HOST}`)
    - traefik.http.routers.${COMPOSE_PROJECT_NAME}.middlewares=${COMPOSE_PROJECT_NAME}-compress
    - traefik.http.middlewares.${COMPOSE_PROJECT_NAME}-compress.compress=true
    - traefik.http.services.${COMPOSE_PROJECT_NAME}.loadbalancer.server.port=8000
networks:
  proxy: {external: true, name: "${PROXY_NETWORK}"}
