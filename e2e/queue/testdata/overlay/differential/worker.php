<?php

// Labels each job and effect with its feature, and kills the worker at the point named by KILL.

use App\Ledger;
use Illuminate\Cache\RateLimiting\Limit;
use Illuminate\Support\Facades\{DB, Queue, RateLimiter};

RateLimiter::for('jobs', fn () => Limit::perMinute(100));

Illuminate\Queue\Queue::createPayloadUsing(fn () => ['feature' => rtrim(Ledger::$prefix, '/')]);
Queue::before(function ($event) {
    Ledger::$prefix = $event->job->payload()['feature'].'/';
    if (! $event->job instanceof Illuminate\Queue\Jobs\SyncJob) {
        config(['first_effect' => null]);
    }
});

function killOnce(string $point, string $effect): void
{
    $marker = storage_path('killed '.md5($effect));
    if (env('KILL') === $point && ! file_exists($marker)) {
        touch($marker);
        posix_kill(getmypid(), SIGKILL);
    }
}

DB::beforeExecuting(function (string $query, array $bindings) {
    // Effects with a colon come from callbacks, which are not part of the job's own work.
    if (str_starts_with($query, 'insert into "ledger"') && ! config('first_effect') && ! str_contains($bindings[0], ':')) {
        config(['first_effect' => $bindings[0]]);
        killOnce('before effect', $bindings[0]);
    }
    if (str_starts_with($query, 'delete from "jobs"') && config('first_effect')) {
        killOnce('before delete', config('first_effect'));
    }
});

// Acts as the supervisor. Forking a new worker is much faster than booting one.
Queue::looping(function () {
    static $child = null;
    while (env('KILL') && $child !== 0) {
        DB::disconnect();
        $child = pcntl_fork();
        if ($child > 0 && pcntl_waitpid($child, $status) && pcntl_wifexited($status)) {
            exit(pcntl_wexitstatus($status));
        }
    }
});
