<?php

use Illuminate\Support\Facades\{Cache, DB, Http, RateLimiter, Redis};

foreach (['database', 'file', 'redis'] as $store) {
    $cache = fn () => Cache::store($store);
    // Under "transaction", a write to the database cache is rolled back, and any other is an external effect.
    $afterCacheWrite = $store === 'database' ? ROLLED_BACK : HELD;

    handler("works under a $store lock", function () use ($cache) {
        $cache()->lock('order', 600)->block(0, fn () => savePayment(order()->total));
        riskyStep();
    })
        ->when(ORDER_MISSING, HEALS, transaction: $afterCacheWrite)
        ->when(LOCK_TAKEN, HEALS, transaction: $afterCacheWrite)
        ->when(STEP_THROWS, HELD, transaction: $afterCacheWrite);

    handler("leaves a $store lock behind if it fails", function () use ($cache) {
        $lock = $cache()->lock('order', 600);
        if ($lock->get()) {
            savePayment(order()->total);
            see($lock->release());
        }
    })->when(ORDER_MISSING, HELD, transaction: $afterCacheWrite)->when(LOCK_TAKEN, AS_ALONE);

    handler("remembers a price in the $store cache", function () use ($cache) {
        $price = fn () => $cache()->remember('price', 600, fn () => Http::get(api('/prices'))->throw()['amount']);
        see($price(), $cache()->has('price'));
        riskyStep();
        savePayment($price());
    })->when(API_ERROR, HEALS)->when(STEP_THROWS, HEALS, transaction: $afterCacheWrite);

    // If cache entries were not work, the retry would skip the payment, and its audit row would hide that.
    handler("skips events that are in the $store cache", function () use ($cache) {
        if (! $cache()->add('seen', true, 600)) {
            return audit('duplicate');
        }
        savePayment(order()->total);
    })->when(ORDER_MISSING, HELD, transaction: $afterCacheWrite);

    // The write must be committed first, or a page could cache the old data again.
    handler("clears a total from the $store cache after a write", function () use ($cache) {
        savePayment();
        $cache()->forget('total');
        riskyStep();
    })->when(STEP_THROWS, HELD);

    handler("pulls a cart from the $store cache", function () use ($cache) {
        $amount = $cache()->pull('cart', 0);
        riskyStep();
        savePayment($amount);
    })->given(fn () => $cache()->forever('cart', 70))->when(STEP_THROWS, HELD, transaction: $afterCacheWrite);
}

handler('clears a total from the database cache inside its transaction', function () {
    DB::transaction(fn () => [savePayment(), Cache::store('database')->forget('total'), riskyStep()]);
})->when(STEP_THROWS, HEALS);

$redis = fn () => Cache::store('redis');

handler('runs a transaction under a lock', function () use ($redis) {
    $redis()->lock('order', 600)->get(fn () => DB::transaction(fn () => [savePayment(), riskyStep()]));
})->when(STEP_THROWS, HEALS, transaction: HELD)->when(REDIS_DOWN, HEALS);

handler('mails under a lock', function () use ($redis) {
    $redis()->lock('order', 600)->get(fn () => [mailReceipt(), riskyStep()]);
})->when(MAIL_DOWN, HEALS, transaction: HELD)->when(STEP_THROWS, HELD);

handler('takes a lock inside its transaction', function () use ($redis) {
    DB::transaction(fn () => $redis()->lock('order', 600)->get(fn () => [savePayment(), riskyStep()]));
})->when(STEP_THROWS, HELD);

handler('releases one of two locks', function () use ($redis) {
    $redis()->lock('event', 600)->get();
    $redis()->lock('order', 600)->get(fn () => riskyStep());
})->when(STEP_THROWS, HELD);

handler('releases its lock by force', function () use ($redis) {
    $lock = tap($redis()->lock('order', 600))->get();
    try {
        savePayment(order()->total);
    } finally {
        $lock->forceRelease();
    }
})->when(ORDER_MISSING, HEALS, transaction: HELD);

handler("releases the checkout page's lock", function () use ($redis) {
    see($redis()->restoreLock('order', 'checkout')->release());
    riskyStep();
})->given(fn () => $redis()->lock('order', 600, 'checkout')->get())->when(STEP_THROWS, HELD);

// Under "track" the retry skips the payment, as it does alone.
handler('uses remember as a duplicate guard', function () use ($redis) {
    $isNew = false;
    $redis()->remember('seen', 600, function () use (&$isNew) {
        return $isNew = true;
    });
    riskyStep();
    $isNew && savePayment();
})->when(STEP_THROWS, AS_ALONE, transaction: HELD);

handler('remembers a row that it has not committed', function () use ($redis) {
    DB::transaction(fn () => [$redis()->rememberForever('paid', fn () => savePayment()->amount), riskyStep()]);
})->when(STEP_THROWS, HELD);

handler("remembers a tenant's row that it has not committed", function () use ($redis) {
    DB::connection('tenant')->transaction(function ($tenant) use ($redis) {
        $redis()->remember('paid', 600, fn () => $tenant->table('payments')->insert(['amount' => 100]));
        riskyStep();
    });
})->when(STEP_THROWS, HELD);

handler('writes to the cache while it remembers', function () use ($redis) {
    $redis()->remember('price', 600, fn () => $redis()->put('seen', true, 600));
    riskyStep();
})->when(STEP_THROWS, HELD);

handler('remembers a mail across a rollback', function () use ($redis) {
    $mailOnce = fn () => $redis()->remember('mailed', 600, fn () => [mailAlert()]);
    DB::beginTransaction();
    $mailOnce();
    DB::rollBack();
    $mailOnce();
});

handler('remembers a value and then forgets it', function () {
    Cache::rememberForever('status', fn () => order()->status);
    order()->update(['status' => 'paid']);
    see(Cache::forget('status'), Cache::get('status'));
});

handler('remembers a value with tags', function () use ($redis) {
    see($redis()->tags('prices')->remember('price', 600, fn () => 100));
    riskyStep();
})
    ->given(fn () => $redis()->forever('tag:prices:key', 'prices')) // Laravel 8 would choose a random ID.
    ->when(STEP_THROWS, HEALS, transaction: HELD);

handler('reads several values with tags', function () use ($redis) {
    see($redis()->tags('prices')->many(['price', 'tax']));
    riskyStep();
})
    ->given(fn () => $redis()->forever('tag:prices:key', 'prices'))
    ->when(STEP_THROWS, HEALS);

handler('reads an expired entry', function () {
    see(Cache::get('price'));
    riskyStep();
})
    ->given(fn () => DB::table('cache')->insert(['key' => 'price', 'value' => 'i:1;', 'expiration' => 1]))
    ->when(STEP_THROWS, HEALS);

handler('counts in the cache', function () use ($redis) {
    see($redis()->increment('sales'));
    riskyStep();
})->when(REDIS_DOWN, HEALS)->when(STEP_THROWS, HELD);

// A rate limiter counts attempts, so it also counts the retry.
handler('is rate limited', function () {
    RateLimiter::hit('webhooks', 600);
    savePayment(order()->total);
})->when(ORDER_MISSING, AS_ALONE, transaction: ROLLED_BACK);

handler('uses Redis directly', function () {
    see(Redis::get('sales'), order()->id);
    see(Redis::pipeline(fn ($pipe) => $pipe->incr('sales')->rpush('feed', 'paid')));
    riskyStep();
})->when(ORDER_MISSING, HEALS)->when(STEP_THROWS, HELD);

if (laravel() >= 13) {
    handler('uses the flexible and memoized caches', function () {
        see(Cache::flexible('price', [600, 900], fn () => 100), Cache::memo()->remember('tax', 600, fn () => 20));
        riskyStep();
    })->when(STEP_THROWS, HEALS, transaction: ROLLED_BACK);
}
