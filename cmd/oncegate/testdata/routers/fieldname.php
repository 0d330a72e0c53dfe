<?php
// Routes by the path. Like CodeIgniter 1, the home page takes the path from the first query field's name.
require __DIR__ . '/respond.inc';

[$path] = explode('?', $_SERVER['REQUEST_URI']);
// An array, as in /?stripe/webhook[]=1, is a known gap; see docs/reference/url-matching.md.
if ($path === '/' && is_string(reset($_GET))) {
    $path = (string) array_key_first($_GET);
}

respond(trim($path, '/') === 'stripe/webhook' ? 'webhook' : null);
