services:
  web:
    image: localhost/node
    command: [node, server.js]
    volumes: ["./server.js:/srv/server.js:ro"]
    ports: ["${APP_PORT}:8000"]
