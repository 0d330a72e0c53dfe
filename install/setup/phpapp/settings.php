<?php

// Boots the Laravel app in the working directory and prints the settings that affect
// webhooks as one line of JSON. It prints no secrets.

if (is_file('vendor/autoload.php')) {
    require 'vendor/autoload.php';
}
$app = require 'bootstrap/app.php';
$app->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
$kernel = $app->make(Illuminate\Contracts\Http\Kernel::class);

$proxies = [];
foreach ((fn () => $this->middleware)->call($kernel) as $class) {
    if (is_string($class) && method_exists($class, 'setTrustedProxyIpAddresses')) {
        $own = fn () => method_exists($this, 'proxies') ? $this->proxies() : $this->proxies;
        $proxies = (array) ($own->call($app->make($class)) ?: config('trustedproxy.proxies'));
    }
}

$queue = (string) config('queue.default');
$supervisors = (array) config('horizon.defaults');
foreach ((array) config('horizon.environments') as $pattern => $overrides) {
    if (Illuminate\Support\Str::is((string) $pattern, config('horizon.env') ?? $app->environment())) {
        foreach ($overrides as $name => $settings) {
            $supervisors[$name] = $settings + ($supervisors[$name] ?? []);
        }
        break;
    }
}
$supervisors = array_filter($supervisors, fn ($s) => ($s['connection'] ?? $queue) === $queue);

echo "\n", json_encode([
    'proxies' => array_values($proxies),
    'queue' => $queue,
    'retry_after' => (int) config("queue.connections.$queue.retry_after"),
    'worker_timeout' => (int) max([0, ...array_column($supervisors, 'timeout')]),
]), "\n";
