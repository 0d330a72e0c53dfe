#!/bin/bash
# Sets up Debian's WordPress for shop.example, with plugin.php.
set -euo pipefail

mariadb-install-db --no-defaults --user=mysql --datadir=/run/shop-db --skip-test-db --innodb-log-file-size=4M >/dev/null
systemd-run --quiet mariadbd --no-defaults --user=mysql --datadir=/run/shop-db --socket=/run/shop-db/socket --innodb-log-file-size=4M --skip-grant-tables
until mariadb --socket=/run/shop-db/socket -e 'CREATE DATABASE wordpress' 2>/dev/null; do sleep 0.2; done

install -m 640 -g www-data /dev/stdin /etc/wordpress/config-shop.example.php <<'END'
<?php
const DB_HOST = '127.0.0.1', DB_PASSWORD = '', DISABLE_WP_CRON = true, WP_HTTP_BLOCK_EXTERNAL = true;
const WP_HOME = 'https://shop.example', WP_SITEURL = WP_HOME;
END
install -D -m 644 /srv/shop/plugin.php /var/lib/wordpress/wp-content/plugins/woocommerce-gateway-stripe/plugin.php

runuser -u www-data php <<'END'
<?php
const WP_INSTALLING = true;
$_SERVER['HTTP_HOST'] = 'shop.example';
function wp_new_blog_notification() {}
require '/usr/share/wordpress/wp-load.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';
wp_install('Shop', 'admin', 'admin@shop.example', true, '', 'a-password-for-nobody');
update_option('active_plugins', ['woocommerce-gateway-stripe/plugin.php']);
END
