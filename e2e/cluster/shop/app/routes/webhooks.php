<?php

use App\Jobs\Work;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Queue;
use Illuminate\Support\Facades\Route;

$work = function (Request $request) {
    // PHP-FPM's stop signal would cut a single long sleep short.
    for ($end = microtime(true) + $request->input('seconds', 0); microtime(true) < $end;) {
        usleep(250000);
    }

    return 'ok';
};

Route::get('up', $work);
Route::get('visitor', fn (Request $request) => $request->ip().' '.url('cart'));
Route::get('away', fn () => redirect('visitor'));
Route::get('peer', fn (Request $request) => $request->server('REMOTE_ADDR'));

// Queues a job for each ID, three seconds apart. A second copy of a job looks like a redelivery.
Route::get('dispatch', function (Request $request) {
    foreach (explode(',', $request->input('ids')) as $i => $id) {
        DB::transaction(function () use ($request, $i, $id) {
            $job = (array) DB::table('jobs')->find(Queue::later(3 * $i, new Work($id)));
            unset($job['id']);
            DB::table('jobs')->insert(array_fill(0, $request->input('copies') - 1, $job));
        });
    }

    return 'queued';
});

// Every delivery has an effect, even a duplicate.
Route::post('{route}/webhook', function (Request $request) use ($work) {
    $work($request);
    DB::table('effects')->insert(['event' => $request->input('id')]);

    return 'ok';
});

// The first run of each event in a pod kills its PHP worker after writing to the database.
Route::post('{route}/crash', function (Request $request) {
    DB::table('effects')->insert(['event' => $request->input('id')]);
    if (@mkdir('/tmp/crashed-'.md5($request->input('id')))) {
        exec('kill -KILL '.getmypid());
    }

    return 'ok';
});
