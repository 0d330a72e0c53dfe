<?php

// A job that takes more than a second is handed out again.
return [
    'default' => env('QUEUE_CONNECTION'),
    'connections' => [
        'sync' => ['driver' => 'sync'],
        'database' => ['driver' => 'database', 'table' => 'jobs', 'queue' => 'default', 'retry_after' => 1],
        'redis' => ['driver' => 'redis', 'connection' => 'default', 'queue' => env('APP_PREFIX'), 'retry_after' => 1],
        'sqs' => ['driver' => 'sqs', 'prefix' => 'https://sqs.invalid/1', 'queue' => 'default'],
        'down' => ['driver' => 'database', 'table' => 'missing', 'queue' => 'default'],
        'failover' => ['driver' => 'failover', 'connections' => ['down', 'database']],
    ],
    'batching' => ['database' => 'main', 'table' => 'job_batches'],
    'failed' => ['driver' => 'database-uuids', 'database' => 'main', 'table' => 'failed_jobs'],
];
