<?php

// Boots the Laravel app in the working directory and prints the settings that affect
// webhooks as one line of JSON. It prints no secrets. Like routes.php, it must run on PHP 7.2.

if (is_file('vendor/autoload.php')) {
    require 'vendor/autoload.php';
}
$app = require 'bootstrap/app.php';
$app->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
$kernel = $app->make(Illuminate\Contracts\Http\Kernel::class);

$middleware = function () {
    return $this->middleware;
};
$ownProxies = function () {
    return method_exists($this, 'proxies') ? $this->proxies() : $this->proxies;
};
$proxies = [];
foreach ($middleware->call($kernel) as $class) {
    if (is_string($class) && method_exists($class, 'setTrustedProxyIpAddresses')) {
        $proxies = (array) ($ownProxies->call($app->make($class)) ?: config('trustedproxy.proxies'));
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
$supervisors = array_filter($supervisors, function ($settings) use ($queue) {
    return ($settings['connection'] ?? $queue) === $queue;
});

echo "\n", json_encode([
    'proxies' => array_values($proxies),
    'queue' => $queue,
    'retry_after' => (int) config("queue.connections.$queue.retry_after"),
    'worker_timeout' => (int) max(array_column($supervisors, 'timeout') ?: [0]),
]), "\n";
