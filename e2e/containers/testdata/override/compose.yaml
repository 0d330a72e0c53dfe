# The services share the default network, and an override file publishes the port.
services:
  app:
    image: localhost/base
    command: [php-fpm, --nodaemonize, --fpm-config, /etc/php-fpm.conf]
    stop_signal: SIGQUIT
    env_file: app.env
  nginx:
    image: localhost/nginx
    volumes: ["./conf/site.conf:/etc/nginx/conf.d/default.conf", "./mounted:/srv/mounted"]
    working_dir: /srv/mounted
    depends_on: [app]
