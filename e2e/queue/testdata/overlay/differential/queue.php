<?php

// Dispatches jobs that use the features in https://laravel.com/docs/queues. Only the features
// whose names start with "failing" may leave a failed job.

namespace App\Jobs;

use App\Ledger;
use App\Models\Payment;
use Illuminate\Queue\Middleware;
use Illuminate\Support\Facades\{Bus, Event, Mail, Notification};

function writes(string $line): \Closure
{
    return static function () use ($line) {
        \App\Ledger::write($line);
    };
}

function batch(array $jobs)
{
    return Bus::batch($jobs)->then(writes(':then'))->catch(writes(':catch'))->finally(writes(':finally'));
}

Event::listen(Paid::class, Listener::class);
$throwsOnce = 'throw_if($this->attempts() === 1, new \Exception)';
$throws = 'throw new \DomainException';

$features = [
    'job' => fn () => dispatch(new Job('a')),
    'equal jobs' => fn () => [dispatch(new Bare), dispatch(new Bare)],
    'closure' => fn () => dispatch(writes('a')),
    'listener' => fn () => event(new Paid),
    'mail' => fn () => Mail::to('a@shop.example')->queue(new Receipt),
    'notification' => fn () => Notification::send([Payment::create(), Payment::create()], new Shipped),
    'encrypted' => fn () => dispatch(new Encrypted('a')),
    'unique' => fn () => [dispatch(new Unique('a')), dispatch(new Unique('b'))],
    'unique until processing' => fn () => Bus::chain([new UniqueUntilProcessing('a'), new UniqueUntilProcessing('b')])->dispatch(),
    'model' => fn () => dispatch(new NeedsPayment(Payment::create())),
    'missing model' => fn () => dispatch(new NeedsPayment(tap(Payment::create())->delete())),
    'delay' => fn () => dispatch(new Job('a'))->delay(1),
    'priority' => fn () => dispatch(new Job('a'))->onQueue('high'),
    'sync' => fn () => dispatch(new Nests('a')),
    'after commit' => fn () => dispatch(new Runs('a', 'DB::transaction(function () { dispatch(new Job("b"))->afterCommit(); })')),

    'rate limited' => fn () => dispatch(new Job('a'))->through([new Middleware\RateLimited('jobs')]),
    'without overlapping' => fn () => dispatch(new Job('a'))->through([new Middleware\WithoutOverlapping('key', 1, 2)]),
    'throttled exceptions' => fn () => dispatch(new Runs('a', $throwsOnce))->through([new Middleware\ThrottlesExceptions]),

    'release' => fn () => dispatch(new Releases('a')),
    'delete' => fn () => dispatch(new Runs('a', '$this->delete()')),
    'backoff' => fn () => dispatch((new Runs('a', $throwsOnce))->with('backoff', 1)),
    'retry until' => fn () => dispatch((new Runs('a', $throwsOnce))->with('retryUntil', time() + 3600)),
    'failing manually' => fn () => dispatch(new Fails('a')),
    'failing after tries' => fn () => dispatch((new Runs('a', $throws))->with('tries', 2)),
    'failing after exceptions' => fn () => dispatch((new Runs('a', $throws))->with('maxExceptions', 2)),

    'chain' => fn () => Bus::chain([new Job('a'), writes('b'), new Job('c')])->dispatch(),
    'prepend to chain' => fn () => Bus::chain([new Prepends('a'), new Job('b')])->dispatch(),
    'failing chain' => fn () => Bus::chain([new Fails('a'), new Job('b')])->catch(writes(':catch'))->dispatch(),

    'batch' => fn () => batch([new Job('a'), [new Job('b'), new Job('c')]])->dispatch(),
    'add to batch' => fn () => batch([new Runs('a', '$this->batch()->add([new Job("b")])')])->dispatch(),
    'cancel batch' => fn () => batch([new Runs('a', '$this->batch()->cancel()')])->dispatch(),
    'failing batch' => fn () => batch([new Fails('a'), new Job('b')])->allowFailures()->dispatch(),
];

if (version_compare(app()->version(), '13', '>=')) {
    $features += [
        'skip' => fn () => Bus::chain([(new Job('a'))->through([Middleware\Skip::when(true)]), new Job('b')])->dispatch(),
        'debounce' => fn () => [dispatch(new Debounced('a')), dispatch(new Debounced('b'))],
        'defer' => fn () => dispatch(new Runs('a', 'defer(fn () => Ledger::write("b"))')),
        'deferred connection' => fn () => dispatch(new Runs('a', 'dispatch(new Job("b"))->onConnection("deferred")')),
        'failover' => fn () => Bus::chain([new Job('a'), new Job('b')])->onConnection('failover')->dispatch(),
        'context' => fn () => Bus::chain([new Runs('a', 'Context::add("shown", "x")'), new ReadsContext('b')])->dispatch(),
        'append to chain' => fn () => dispatch(new Runs('a', '$this->appendToChain(new Job("b"))')),
        'batch in chain' => fn () => Bus::chain([new Job('a'), batch([new Job('b')])->progress(writes(':progress')), new Job('c')])->dispatch(),
        'failing on exception' => fn () => dispatch(new FailsOnException('a')),
    ];
}

foreach ($features as $name => $dispatch) {
    Ledger::$prefix = "$name/";
    $dispatch();
}
