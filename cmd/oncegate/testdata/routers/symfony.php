<?php
// Routes as Laravel does: by the path from Symfony's Request, decoded and without final slashes.
require '/usr/share/php/Symfony/Component/HttpFoundation/autoload.php';

$request = Symfony\Component\HttpFoundation\Request::createFromGlobals();
$path = rawurldecode(rtrim($request->getPathInfo(), '/'));

echo match (true) {
    $path === '/stripe/webhook' => 'ran webhook',
    preg_match('~^/hooks/[^/]+$~', $path) === 1 => 'ran tenant',
    default => 'a page',
};
