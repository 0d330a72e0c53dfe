<?php

$postgres = ['driver' => 'pgsql', 'url' => env('DATABASE_URL'), 'schema' => env('APP_PREFIX')];
$other = [
    'driver' => env('DB_CONNECTION'),
    'host' => env('DB_HOST'),
    'port' => env('DB_PORT'),
    'database' => env('DB_DATABASE'),
    'username' => env('DB_USERNAME'),
    'password' => env('DB_PASSWORD'),
];

return [
    'default' => 'main',
    'connections' => ['main' => env('DB_CONNECTION') ? array_filter($other) : $postgres, 'second' => $postgres],
    'redis' => ['client' => 'phpredis', 'default' => ['url' => env('REDIS_URL')]],
];
