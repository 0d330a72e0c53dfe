<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Closure;
use Illuminate\Bus\Dispatcher;
use Illuminate\Contracts\Queue\Job;
use Illuminate\Support\ServiceProvider;
use Oncegate\Agent\Run;
use ReflectionFunction;

/**
 * Decides when a successful job is settled as done. Usually that is as soon as it returns. If some of its work
 * would still be lost in a crash, the claim stays open until Laravel has finished processing the job.
 */
final class Completion
{
    /** The class that stores the callbacks of defer(). It moved during Laravel 11. */
    private const DEFERRED = [
        'Illuminate\Support\Defer\DeferredCallbackCollection',
        'Illuminate\Foundation\Defer\DeferredCallbackCollection',
    ];

    /** @var list<object{claim: array, response: string, uncommitted: int}> */
    private array $waiting = [];

    /** The number of terminating callbacks that existed before the current job. */
    private int $terminating = 0;

    public function __construct(private Gate $gate)
    {
    }

    /**
     * Calls $process, which processes one job and runs its event listeners. Then it settles the claims that
     * done() left open.
     */
    public function around(callable $process): void
    {
        $this->terminating = count(self::terminatingCallbacks());
        $returned = false;
        try {
            $process();
            $returned = true;
        } finally {
            // Roll back any transaction that is still open. Otherwise later jobs would run inside it, and
            // their writes might never be committed.
            $rolledBack = Transactions::rollBack();
            foreach (array_splice($this->waiting, 0) as $work) {
                if ($returned && !$rolledBack && $work->uncommitted === 0) {
                    $this->gate->settle($work->claim, 'done', $work->response);
                } else {
                    $detail = $returned ? 'the transaction was not committed' : 'an error followed handle()';
                    $this->gate->settle($work->claim, 'unknown', detail: $detail);
                }
            }
            $this->gate->endAppLimit();
        }
    }

    /** Settles a claim as done. If $later is true or a transaction is open, around() settles it instead. */
    public function done(array $claim, string $response = '', bool $later = false): void
    {
        $open = Transactions::open();
        if (!$later && !$open) {
            $this->gate->settle($claim, 'done', $response);

            return;
        }
        $work = (object) ['claim' => $claim, 'response' => $response, 'uncommitted' => count($open)];
        $this->waiting[] = $work;
        foreach ($open as $connection) {
            $connection->afterCommit(fn () => $work->uncommitted--);
        }
        $this->gate->resumeAppLimit();
    }

    /** Returns whether the job has left work for later, as defer() and dispatchAfterResponse() do. */
    public function hasDeferredWork(): bool
    {
        foreach (self::DEFERRED as $class) {
            if (app()->bound($class) && isset(app($class)[0])) {
                return true;
            }
        }
        foreach (array_slice(self::terminatingCallbacks(), $this->terminating) as $callback) {
            // Ignore the callbacks of service providers. They only clean up a service that the job used, such
            // as views, and are not part of the job's work.
            if (!self::isDefinedIn($callback, ServiceProvider::class)) {
                return true;
            }
        }

        return false;
    }

    /**
     * Calls $handle, and then runs the work that it passed to defer() or dispatchAfterResponse(), so that this work
     * is part of the job's Run. As in Laravel, an exception in that work does not fail the job.
     */
    public function withDeferredWork(Job $job, callable $handle): void
    {
        try {
            $handle();
        } catch (\Throwable $e) {
            $this->takeAfterResponseJobs(); // Discard these jobs, because the retry dispatches them again.
            if (Run::current()?->gaveWay()) {
                // Laravel does not see that exception, so it would run the callbacks of defer().
                self::invokeDeferred(fn () => false);
            }

            throw $e;
        }
        do {
            self::invokeDeferred(fn ($callback) => !$job->hasFailed() || $callback->always);
            $jobs = $this->takeAfterResponseJobs();
            array_map('rescue', $jobs);
        } while ($jobs);
    }

    /** Runs the callbacks of defer() for which $shouldRun returns true, and discards the others. */
    private static function invokeDeferred(Closure $shouldRun): void
    {
        foreach (array_filter(self::DEFERRED, [app(), 'bound']) as $class) {
            app($class)->invokeWhen($shouldRun);
        }
    }

    /** Removes and returns the terminating callbacks that dispatchAfterResponse() added during this job. */
    private function takeAfterResponseJobs(): array
    {
        $all = self::terminatingCallbacks();
        $added = array_slice($all, $this->terminating, preserve_keys: true);
        $jobs = array_filter($added, fn ($callback) => self::isDefinedIn($callback, Dispatcher::class));
        (fn () => $this->terminatingCallbacks = array_values(array_diff_key($all, $jobs)))->call(app());

        return $jobs;
    }

    private static function isDefinedIn(mixed $callback, string $class): bool
    {
        return $callback instanceof Closure
            && is_a((new ReflectionFunction($callback))->getClosureScopeClass()?->name, $class, true);
    }

    private static function terminatingCallbacks(): array
    {
        return (fn () => $this->terminatingCallbacks)->call(app());
    }
}
