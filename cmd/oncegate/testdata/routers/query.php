<?php
// Routes by a query field. Like OpenCart, it drops unexpected characters and additional segments.
require __DIR__ . '/respond.inc';

$route = is_string($_GET['route'] ?? null) ? $_GET['route'] : '';
$route = preg_replace('~[^\w/]~', '', $route);

respond(str_starts_with("$route/", 'payment/stripe/webhook/') ? 'webhook' : null);
