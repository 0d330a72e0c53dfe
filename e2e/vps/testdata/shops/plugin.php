<?php
/*
 * Plugin Name: Test shop
 *
 * Receives webhooks at the kinds of URL that WordPress plugins use. It is installed under the name of
 * WooCommerce's Stripe plugin, and keeps one secret in that plugin's option.
 */
require '/srv/shop/handlers.php';

add_action('init', function () {
    if (($_GET['wc-api'] ?? '') === 'wc_stripe') {
        stripe_webhook(get_option('woocommerce_stripe_settings')['webhook_secret'], 204);
    }
    if (($_GET['give-listener'] ?? '') === 'stripe') {
        stripe_webhook(file_get_contents('/srv/shop/secret'));
    }
    if (($_GET['acme-listener'] ?? '') === 'paid') {
        acme_callback();
    }
    if (isset($_GET['wc-api']) || isset($_GET['wc-ajax']) || isset($_GET['give-listener'])) {
        exit('the page ' . $_SERVER['QUERY_STRING']);
    }
});
add_action('wp_ajax_nopriv_stripe_webhook', fn () => stripe_webhook(file_get_contents('/srv/shop/secret')));
add_action('wp_ajax_nopriv_cart', fn () => exit('the cart'));
