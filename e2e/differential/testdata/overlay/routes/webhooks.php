<?php

use App\Handler;
use App\Jobs\RunHandler;
use Illuminate\Support\Facades\{Cache, Queue, Route};

Route::aliasMiddleware('handler', fn ($request, $next) => (Handler::named($request['handler'])->middleware)($request, $next));
Route::post('stripe/webhook', fn () => Handler::named(request('handler'))->run() ?? 'ok')->middleware('handler');
Route::post('test/jit', function () {
    $jit = opcache_get_status(false)['jit'];

    return $jit['buffer_size'] - $jit['buffer_free'] > 1_000_000 ? 'compiled' : $jit;
});

// The test sends these requests to the app alone.
Route::post('test/migrate', fn () => require database_path('schema.php'));
Route::post('test/handlers', fn () => array_values(Handler::all()));
Route::post('test/prepare', fn () => Handler::named(request('handler'))->prepare());
Route::post('test/queue/{queue}', fn ($queue) => Queue::connection('worker')->pushOn($queue, new RunHandler(request('handler'))));
Route::post('test/take-locks', function () {
    foreach (['database', 'file', 'redis'] as $store) {
        Cache::store($store)->lock('order', 600)->get();
    }
});
