<?php
// Several tenants share one account at each provider, so each receives every event. A tenant books its
// own payments, and acknowledges the others. The path or the host names the tenant.
require '/srv/shop/handlers.php';

$path = parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH);
if (!preg_match('#^/(?:sns|orders/\d+|(?:topics|stripe/webhook)(?:/(\w+))?)$#', $path, $parts)) {
    http_response_code(404);
    exit;
}
$tenant = $parts[1] ?? ($_SERVER['HTTP_HOST'] === 'b.shop.example' ? 'b' : 'a');
$event = json_decode(file_get_contents('php://input'));
$payment = $event->MessageId ?? $event->id ?? null;
if ($payment === null) {
    http_response_code(400);
} elseif (str_ends_with($payment, "_for_$tenant")) {
    record($payment);
}
