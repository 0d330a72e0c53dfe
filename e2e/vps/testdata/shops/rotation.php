<?php
// Laravel routes for Stripe and GitHub. Each accepts only the one secret that is in the app's .env.

use Illuminate\Http\Request;
use Illuminate\Support\Facades\Route;

$book = function (Request $request, bool $verified) {
    abort_unless($verified, 400);
    abort_if(file_exists('/srv/shop/database-is-down'), 500);
    file_put_contents('/srv/shop/ledger', $request->json('id') . "\n", FILE_APPEND | LOCK_EX);

    return 'ok';
};

Route::post('stripe/webhook', function (Request $request) use ($book) {
    $fields = explode(',', $request->header('Stripe-Signature', ''));
    $signed = substr($fields[0], strlen('t=')) . '.' . $request->getContent();

    return $book($request, in_array('v1=' . hash_hmac('sha256', $signed, env('STRIPE_WEBHOOK_SECRET')), $fields, true));
});

Route::post('github/webhook', function (Request $request) use ($book) {
    $expected = 'sha256=' . hash_hmac('sha256', $request->getContent(), env('GITHUB_WEBHOOK_SECRET'));

    return $book($request, $request->header('X-Hub-Signature-256') === $expected);
});
