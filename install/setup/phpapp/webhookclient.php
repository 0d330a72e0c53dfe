<?php

// Boots the Laravel app in the working directory and prints, as one line of JSON, the entries of
// config/webhook-client.php that use the default signature. Secrets are printed as digests.

if (is_file('vendor/autoload.php')) {
    require 'vendor/autoload.php';
}
$app = require 'bootstrap/app.php';
$app->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();

$entries = [];
foreach (config('webhook-client.configs', []) as $entry) {
    if (ltrim($entry['signature_validator'] ?? '', '\\') === 'Spatie\WebhookClient\SignatureValidator\DefaultSignatureValidator') {
        $entries[] = [
            'name' => (string) $entry['name'],
            'header' => (string) ($entry['signature_header_name'] ?? ''),
            'digest' => hash('sha256', (string) ($entry['signing_secret'] ?? '')),
        ];
    }
}

echo "\n", json_encode($entries), "\n";
