<?php

use Illuminate\Filesystem\Filesystem;

return [
    'append a line with Laravel' => fn () => (new Filesystem())->append(storage_path('lines'), "line\n"),
    'append a line with PHP' => fn () => file_put_contents(storage_path('lines'), "line\n", FILE_APPEND),
    'crash on the eleventh payment' => function (App\Event $event) {
        $event->write('payment');
        if (app('db')->table('entries')->count() === 11 && @mkdir(storage_path('crashed'))) {
            exec('kill -KILL ' . getmypid());
        }
    },
];
