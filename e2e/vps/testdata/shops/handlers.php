<?php
// The webhooks of the test shops. Like those of many real shops, they check first and write later.

const LEDGER = '/srv/shop/ledger';

function record(string $line)
{
    file_put_contents(LEDGER, "$line\n", FILE_APPEND | LOCK_EX);
}

function times_recorded(string $line): int
{
    return count(array_keys(file(LEDGER, FILE_IGNORE_NEW_LINES), $line));
}

function wait_until(callable $condition, int $seconds)
{
    for ($i = 0; $i < 20 * $seconds && !$condition(); $i++) {
        usleep(50000);
    }
}

// Verifies a delivery from Stripe, and records its event.
function stripe_webhook(string $secret, int $rejection = 400)
{
    $body = file_get_contents('php://input');
    parse_str(strtr($_SERVER['HTTP_STRIPE_SIGNATURE'] ?? '', ',', '&'), $signature);
    if (!hash_equals(hash_hmac('sha256', ($signature['t'] ?? '') . ".$body", $secret), $signature['v1'] ?? '')) {
        http_response_code($rejection);
        exit;
    }
    $event = json_decode($body);
    if (file_exists('/srv/shop/api-is-down')) {
        exit('ok'); // the shop catches the API's error
    }
    $customer = $event->data->object->customer ?? '';
    if (!times_recorded("order $customer")) {
        record("order $customer");
    }
    record($event->id);
    exit('ok');
}

// Pays an order unless it is paid. It gives a copy of the request two seconds to do the same check.
function acme_callback()
{
    $order = $_POST['order'] ?? exit;
    $paid = times_recorded("paid $order");
    record("checked $order");
    wait_until(fn () => times_recorded("checked $order") > 1, 2);
    if (!$paid) {
        record("paid $order");
    }
    exit('ok');
}

// Creates the buyer's order unless the webhook has. The test decides when it continues after its check.
function return_page()
{
    $buyer = $_COOKIE['buyer'];
    $exists = times_recorded("order $buyer");
    record("returned $buyer");
    wait_until(fn () => times_recorded("continue $buyer"), 60);
    if (!$exists) {
        record("order $buyer");
    }
    exit('thanks');
}
