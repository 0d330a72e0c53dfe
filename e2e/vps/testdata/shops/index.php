<?php
// A front controller that selects the handler as OpenCart does.
require '/srv/shop/handlers.php';

$route = $_REQUEST['route'] ?? 'common/home';
match ($route) {
    'payment/stripe/webhook' => stripe_webhook(file_get_contents('/srv/shop/secret')),
    'tenant/stripe' => stripe_webhook((string) @file_get_contents('/srv/shop/secret-' . basename($_GET['tenant'] ?? ''))),
    'payment/acme/callback' => acme_callback(),
    'checkout/success' => return_page(),
    default => print("the page $route"),
};
