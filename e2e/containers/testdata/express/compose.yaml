services:
  web:
    image: localhost/node
    command: [node, server.js]
    environment: {LEDGER: /data/ledger}
    volumes: ["./server.js:/srv/server.js:ro", "./mounted:/data"]
    ports: ["${APP_PORT}:8000"]
