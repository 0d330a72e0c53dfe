<?php

$postgres = ['driver' => 'pgsql', 'url' => env('DATABASE_URL'), 'schema' => env('APP_PREFIX')];

return [
    'default' => 'pgsql',
    'connections' => ['pgsql' => $postgres, 'second' => $postgres],
    'redis' => ['client' => 'phpredis', 'default' => ['url' => env('REDIS_URL')]],
];
