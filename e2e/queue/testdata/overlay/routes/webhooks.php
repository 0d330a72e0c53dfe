<?php

use App\Jobs\Recorded;
use App\Ledger;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\Route;
use Symfony\Component\Process\Process;

// Records a payment for each event. Messages sent to Redis and Kafka remain even if
// the transaction rolls back.
Route::post('stripe/webhook', fn (Request $request) => Ledger::once($request->header('Oncegate-Event'), function () use ($request) {
    Ledger::write('payment/'.$request->json('id'));
    foreach (['database', 'redis'] as $queue) {
        dispatch(new Recorded("$queue/".$request->json('id'), 50))->onConnection($queue);
    }
    $kcat = ['kcat', '-P', '-b', env('KAFKA'), '-t', env('TOPIC'), '-k', $request->json('id')];
    (new Process($kcat, input: json_encode(['name' => 'kafka/'.$request->json('id')]), timeout: 2))->mustRun();
    usleep(50_000);
}));

// Records an enrolment for each correctly signed message.
Route::post('enrol', function (Request $request) {
    $signed = $request->header('webhook-id').'.'.$request->header('webhook-timestamp').'.'.$request->getContent();
    $signature = hash_hmac('sha256', $signed, base64_decode(substr(env('QUEUE_SECRET'), strlen('whsec_'))), true);
    abort_unless(hash_equals('v1,'.base64_encode($signature), $request->header('webhook-signature', '')), 401);
    Ledger::step($request->json('name').' begun');
    Ledger::once($request->header('Oncegate-Event'), fn () => Ledger::write($request->json('name')));
    Ledger::step($request->json('name').' written');
    usleep(20_000);
});
