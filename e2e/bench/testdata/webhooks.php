<?php

// The benchmark installs this file as routes/webhooks.php of the Laravel app in e2e/testdata/app.

use App\Models\Enrolment;
use App\Models\Payment;
use GuzzleHttp\Client as HttpClient;
use Illuminate\Cache\FileStore;
use Illuminate\Http\Request;
use Illuminate\Mail\Mailer;
use Illuminate\Queue\RedisQueue;
use Illuminate\Redis\Connections\PhpRedisConnection;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Route;

require_once 'GuzzleHttp/autoload.php';

// The benchmark's client cannot read chunked responses.
$ok = fn () => response('ok')->header('Content-Length', 2);

Route::get('page', $ok);

Route::post('stripe/webhook', function (Request $request) use ($ok) {
    [$time, $signature] = sscanf($request->header('Stripe-Signature'), 't=%d,v1=%s');
    $expected = hash_hmac('sha256', "$time.{$request->getContent()}", config('shop.stripe_secret'));
    abort_unless(hash_equals($expected, $signature), 400);

    // A real handler also uses these classes, which the agent hooks. Sending mail or calling an API here
    // would hide oncegate's cost, so the handler only loads them.
    foreach ([Mailer::class, RedisQueue::class, PhpRedisConnection::class, FileStore::class, HttpClient::class] as $class) {
        abort_unless(class_exists($class), 500);
    }

    DB::transaction(function () use ($request) {
        $id = $request->input('id');
        if ($request->has('deduplicate') && DB::table('seen_events')->insertOrIgnore(['id' => $id]) === 0) {
            return;
        }
        Payment::create(['event' => $id, 'amount' => 1999]);
        Enrolment::create(['event' => $id, 'student' => $request->input('data.object.customer')]);
    });

    return $ok();
});
