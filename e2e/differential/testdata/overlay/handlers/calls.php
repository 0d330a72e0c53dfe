<?php

use App\Sdk\Carrier;
use GuzzleHttp\Client;
use Illuminate\Http\Client\ConnectionException;
use Illuminate\Support\Facades\{DB, Http};
use Symfony\Component\HttpClient\{CurlHttpClient, NativeHttpClient};
use Symfony\Component\Process\Process;

handler('fetches the payment first', function () {
    Http::head(api('/status'));
    $amount = Http::get(api('/payments/1'))->throw()['amount'];
    order()->update(['total' => $amount]);
})->when(API_DOWN, HEALS)->when(API_ERROR, HEALS)->when(ORDER_MISSING, HEALS);

handler('fetches a PayPal token first', function () {
    Http::asForm()->post(api('/v1/oauth2/token'), ['grant_type' => 'client_credentials'])->throw();
    savePayment(order()->total);
})->when(API_ERROR, HEALS)->when(ORDER_MISSING, HEALS);

handler('asks PayPal to verify the event', function () {
    Http::post(api('/v1/notifications/verify-webhook-signature'), ['webhook_id' => '1'])->throw();
    Http::asForm()->post(api('/cgi-bin/webscr'), ['cmd' => '_notify-validate'])->throw();
    savePayment(order()->total);
})->when(ORDER_MISSING, HEALS);

handler('creates a card token', function () {
    Http::post(api('/cards/token'));
    riskyStep();
})->when(STEP_THROWS, HELD);

handler('books a shipment', function () {
    Http::post(api('/shipments'), ['order' => order()->id])->throw();
    savePayment();
})->when(ORDER_MISSING, HEALS)->when(API_ERROR, HELD)->when(API_DOWN, HELD);

// When a reused connection breaks, curl sends the request again. It then reports "refused" for a request that arrived.
handler('books a shipment on a reused connection', function () {
    $client = new Client(['base_uri' => api('/')]);
    $client->get('prices');
    $client->post('shipments', ['json' => ['order' => 1]]);
})->when(API_CRASHES, HELD);

handler('catches a failed call', function () {
    try {
        Http::retry(2, 0)->put(api('/stock'), ['count' => 1]);
    } catch (ConnectionException) {
        audit('update the stock later');
    }
})->when(API_DOWN, AS_ALONE);

handler('writes and then fetches', function () {
    savePayment();
    Http::get(api('/prices'))->throw();
})->when(API_ERROR, HELD);

handler('fetches inside its transaction', function () {
    DB::transaction(fn () => [savePayment(), Http::get(api('/prices'))->throw()]);
})->when(API_ERROR, HEALS, transaction: HELD);

// Under "track" the SMS is sent twice, as it is alone.
handler('sends an SMS with GET inside its transaction', function () {
    DB::transaction(fn () => [savePayment(), Http::get(api('/sms?text=paid')), riskyStep()]);
})->when(STEP_THROWS, AS_ALONE, transaction: HELD);

handler('refunds inside its transaction', function () {
    DB::transaction(fn () => [savePayment(-100), Http::post(api('/refunds')), riskyStep()]);
})->when(STEP_THROWS, HELD);

handler('calls through a pool', function () {
    see(Http::pool(fn ($pool) => [$pool->delete(api('/reservations/1'))])[0]->status());
    riskyStep();
})->when(STEP_THROWS, HELD);

handler('writes when an asynchronous call ends', function () {
    (new Client())->postAsync(api('/shipments'))->then(fn () => savePayment(), fn ($e) => audit($e::class))->wait();
})->when(API_ERROR, AS_ALONE)->when(API_DOWN, AS_ALONE);

handler('mails, calls and mails again', function () {
    mailReceipt();
    Http::post(api('/shipments'))->throw();
    mailAlert();
})->when(MAIL_DOWN, HEALS)->when(API_ERROR, HELD);

handler('calls a service that reads its rows', function () {
    savePayment();
    see(Http::post(api('/count-payments'))->body());
});

handler('calls a service that reads its rows, inside a transaction', function () {
    savePayment();
    DB::transaction(fn () => see(Http::post(api('/count-payments'))->body()));
});

handler('books a shipment with curl', function () {
    $carrier = new Carrier();
    see($carrier->post('/v1/oauth2/token', []), $carrier->get('/prices'));
    see($carrier->post('/shipments', ['order' => order()->id]));
    riskyStep();
    savePayment();
})->when(API_DOWN, HEALS)->when(ORDER_MISSING, HEALS)->when(API_CRASHES, HELD)->when(STEP_THROWS, HELD);

handler('refunds with curl inside its transaction', function () {
    DB::transaction(fn () => [savePayment(-100), (new Carrier())->post('/refunds', []), riskyStep()]);
})->when(STEP_THROWS, HELD)->when(API_DOWN, HELD);

foreach ([CurlHttpClient::class, NativeHttpClient::class] as $class) {
    handler('books a shipment with '.class_basename($class), function () use ($class) {
        $client = new $class(['base_uri' => api('/v1/oauth2/')]);
        see($client->request('POST', 'token')->toArray(), $client->request('GET', api('/prices'))->toArray());
        see($client->request('POST', '/shipments', ['json' => ['order' => order()->id]])->toArray());
        riskyStep();
    })->when(ORDER_MISSING, HEALS)->when(STEP_THROWS, HELD);
}

handler('starts a process', function () {
    Process::fromShellCommandline('echo label >> labels.txt', storage_path('app'))->mustRun();
    riskyStep();
})->when(STEP_THROWS, HELD);
