<?php

// A shop without a framework. Like most, it verifies its own webhooks, and checks whether an order
// is paid before it ships. Its data are files in the folder $DATA.

function data(string $name): string
{
    return getenv('DATA').'/'.basename($name);
}

/** Ships an order unless that is done. It waits between checking and writing while a .slow file exists. */
function ship(string $order): void
{
    $shipped = file_exists(data("$order.shipments"));
    file_put_contents(data("$order.checks"), '.', FILE_APPEND);
    while (file_exists(data("$order.slow"))) {
        usleep(10_000);
    }
    if (! $shipped) {
        file_put_contents(data("$order.shipments"), '.', FILE_APPEND);
    }
}

function verify(string $signature, string $text, string $sender): void
{
    $secret = @file_get_contents(data("$sender.secret"));
    if (! $secret || ! hash_equals(hash_hmac('sha256', $text, $secret), $signature)) {
        http_response_code(400);
        exit('bad signature');
    }
}

function stripe(string $tenant): void
{
    $body = file_get_contents('php://input');
    parse_str(strtr($_SERVER['HTTP_STRIPE_SIGNATURE'] ?? '', ',', '&'), $signature);
    verify($signature['v1'] ?? '', ($signature['t'] ?? '').".$body", $tenant);
    if (file_exists(data('api.down'))) {
        return; // The error is logged, and Stripe gets a 200.
    }
    ship(json_decode($body)->data->object->metadata->order);
}

switch (parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH)) {
    case '/bank':
        verify($_REQUEST['signature'] ?? '', $_REQUEST['order'] ?? '', 'bank');
        ship($_REQUEST['order']);
        break;
    case '/stripe':
        stripe('shop');
        break;
    case '/tenants':
        stripe($_GET['tenant']);
        break;
    case '/thanks':
        ship($_COOKIE['cart']);
        break;
    default:
        http_response_code(404);
}
