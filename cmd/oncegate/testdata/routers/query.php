<?php
// Routes by a query field. Like OpenCart, it drops unexpected characters and additional segments.
$route = is_string($_GET['route'] ?? null) ? $_GET['route'] : '';
$route = preg_replace('~[^\w/]~', '', $route);

echo str_starts_with("$route/", 'payment/stripe/webhook/') ? 'ran webhook' : 'a page';
