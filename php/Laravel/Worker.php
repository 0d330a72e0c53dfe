<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Queue\CallQueuedHandler;
use Illuminate\Queue\Worker as LaravelWorker;
use Illuminate\Queue\WorkerOptions;
use Throwable;

/** Laravel's worker, but that it fails no job for deliveries that were no tries. */
final class Worker extends LaravelWorker
{
    /** @var array{Job, string, int}|null a job whose attempts are checked only if it comes to run */
    private ?array $deferred = null;

    /** How many runs the present job's claim had before this one; 0: none, or it has no claim. */
    private int $runs = 0;

    /** Takes over all that Laravel has given its own, which differs from version to version. */
    public function __construct(LaravelWorker $original, private Gate $gate)
    {
        foreach (get_object_vars($original) as $name => $value) {
            $this->$name = $value;
        }
    }

    public function daemon($connectionName, $queue, WorkerOptions $options)
    {
        $this->gate->timeout = (int) $options->timeout;

        return parent::daemon($connectionName, $queue, $options);
    }

    /** --once asks no Looping listener. */
    public function runNextJob($connectionName, $queue, WorkerOptions $options)
    {
        while (! $this->gate->ready()) {
            $this->sleep(1);
            if (getenv(Setup::LISTENER)) {
                return; // queue:listen starts another, and would count the wait against the job's timeout
            }
        }

        return parent::runNextJob($connectionName, $queue, $options);
    }

    protected function markJobAsFailedIfAlreadyExceedsMaxAttempts($connectionName, $job, $maxTries)
    {
        $this->gate->taken = $job;
        $this->deferred = $claim = null;
        $this->runs = 0;
        if (($job->payload()['job'] ?? '') !== CallQueuedHandler::class.'@call') {
            $this->gate->unclaimed("{$job->resolveName()} is a Class@method string");
        } elseif ($job->attempts() > 1 || $job->retryUntil()) {
            // What can't be read fails in Laravel's own way when it is fired.
            $subject = rescue(fn () => app(Handler::class)->subjectOf($job), null, false);
            $claim = $subject ? $this->gate->peek($subject) : null;
        }
        if ($claim === null || $claim['result'] === 'free') {
            $this->checkAttempts($job, $connectionName, $maxTries, $claim['attempt'] ?? 0);
        } else {
            $this->deferred = [$job, $connectionName, $maxTries];
        }
    }

    protected function markJobAsFailedIfWillExceedMaxAttempts($connectionName, $job, $maxTries, Throwable $e)
    {
        // The timeout's handler comes here before it kills: ask the cache only where Laravel would write, too.
        $tries = $job->maxTries() ?? $maxTries;
        $lastRun = $this->runs === 0 || $this->runs + 1 >= $tries;
        if ($job->retryUntil() || $lastRun && $tries > 0 && $job->attempts() >= $tries && $job->attempts() - Waits::of($job) >= $tries) {
            parent::markJobAsFailedIfWillExceedMaxAttempts($connectionName, $job, $maxTries, $e);
        }
    }

    /** For a job that has got its claim after all, which so many runs had before. */
    public function checkDeferredAttempts(Job $job, int $runs): void
    {
        $this->runs = $runs;
        [$deferred, $connectionName, $maxTries] = $this->deferred;
        if ($deferred === $job) {
            $this->checkAttempts($job, $connectionName, $maxTries, $runs);
        }
    }

    /** The queue counts each time that a job was given back for its claim; the claim counts runs alone. */
    private function checkAttempts(Job $job, $connectionName, $maxTries, int $runs): void
    {
        $tries = $job->maxTries() ?? $maxTries;
        $spent = ($runs === 0 || $runs >= $tries) && $tries > 0 && $job->attempts() > $tries && $job->attempts() - Waits::of($job) > $tries;
        if ($spent || $job->retryUntil()) {
            parent::markJobAsFailedIfAlreadyExceedsMaxAttempts($connectionName, $job, $maxTries);
        }
    }
}
