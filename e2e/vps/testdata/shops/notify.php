<?php
// The webhooks of providers that retry until they receive a certain body. The status is always 200.
require '/srv/shop/handlers.php';

ob_start('ob_gzhandler');
if ($_SERVER['REQUEST_METHOD'] !== 'POST' || file_exists('/srv/shop/database-is-down')) {
    exit('failed');
}
$provider = basename(parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH));
$order = json_decode(file_get_contents('php://input'))->order_id ?? 'oncegate-test';
record("$provider $order");
echo match ($provider) {
    'multisafepay' => 'OK',
    'localpay' => "success\n",
    'dropbox-sign' => 'Hello API Event Received',
    'salesforce' => '<Envelope><Body><notificationsResponse><Ack>true</Ack></notificationsResponse></Body></Envelope>',
    default => 'the page',
};
