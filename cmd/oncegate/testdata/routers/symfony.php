<?php
// Routes as Laravel does: by the path from Symfony's Request, decoded and without final slashes.
require __DIR__ . '/respond.inc';
require '/usr/share/php/Symfony/Component/HttpFoundation/autoload.php';

$request = Symfony\Component\HttpFoundation\Request::createFromGlobals();
$path = rawurldecode(rtrim($request->getPathInfo(), '/'));

respond(match (true) {
    $path === '/stripe/webhook' => 'webhook',
    $path === '/api/v1/payments/stripe/events' => 'nested',
    $path === '/callback' => 'callback',
    preg_match('~^/hooks/[^/]+$~', $path) === 1 => 'tenant',
    default => null,
});
