<?php

use App\CurlRequest;
use App\Event;
use Illuminate\Support\Facades\File;

// Each "heat" handler makes the JIT compile one method. With a loop instead of array_map, the JIT would compile the loop.
// The matching "use" handler then passes that method arguments of other types.
return [
    'heat curl' => fn () => array_map([new CurlRequest(), 'set'], array_fill(0, 200, CURLOPT_TIMEOUT), range(1, 200)),
    'use curl' => function (Event $event) {
        $request = new CurlRequest();
        $request->set(CURLOPT_URL, "http://127.0.0.1:1/$event->id");
        $request->set(CURLOPT_USERAGENT, "shop $event->id");
        $request->set(CURLOPT_REFERER, "page $event->id");
        $request->set(CURLOPT_POSTFIELDS, "event=$event->id");
        $request->send();
    },

    'heat File' => fn () => array_map([app('files'), 'put'], array_fill(0, 200, storage_path('hot')), range(1, 200), array_fill(0, 200, true)),
    'use File' => function (Event $event) {
        foreach (['invoice', 'receipt', 'label'] as $name) {
            File::put(storage_path("$event->id.$name"), "$name of $event->id");
        }
    },

    'describe JIT' => function () {
        $status = opcache_get_status(false);
        $jit = empty($status['opcache_enabled']) ? ['on' => false] : $status['jit'];

        return response()->json([
            'traces' => $jit['on'] && $jit['kind'] === 5 && $jit['buffer_size'] > 0,
            'watchesCurl' => function_exists('App\curl_exec'),
            'watchesFiles' => function_exists('Illuminate\Filesystem\unlink'),
        ]);
    },
];
