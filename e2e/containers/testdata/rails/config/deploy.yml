service: shop
image: shop
servers:
  web:
    - 127.0.0.1
proxy:
  run:
    http_port: 80
    registry: 127.0.0.1:5000
    repository: kamal-proxy
    version: v0.11.0
registry:
  server: 127.0.0.1:5000
  username: shop
  password: unused
builder:
  arch: <%= RUBY_PLATFORM.start_with?("aarch64") ? "arm64" : "amd64" %>
  driver: docker
aliases:
  shell: app exec --interactive --reuse "bash"
volumes:
  - shop_storage:/rails/storage
