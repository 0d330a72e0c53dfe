<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Queue\CallQueuedHandler;
use Illuminate\Queue\Worker as LaravelWorker;
use Illuminate\Queue\WorkerOptions;
use Oncegate\Agent\Run;
use Throwable;

/** Extends Laravel's worker so that waiting for a claim does not count towards a job's tries. */
final class Worker extends LaravelWorker
{
    /**
     * The number of times that a job under the agent may crash without using up a try. Without a limit, a
     * job that always kills its worker, for example by running out of memory, would be retried for ever.
     */
    public const MAX_CRASHES = 10;

    /**
     * @var array{Job, string, int}|null The job, connection name and maximum tries for
     * checkDeferredAttempts(). It is null unless the check for too many tries has to wait until the job gets
     * its claim.
     */
    private ?array $deferred = null;

    /** The number of earlier attempts recorded in the current job's claim. */
    private int $runs = 0;

    /** The number of tries that the current job has used before, or null if it runs without the agent. */
    private ?int $usedTries = null;

    /** Copies the original worker's properties, because its constructor differs between Laravel versions. */
    public function __construct(LaravelWorker $original, private Gate $gate)
    {
        foreach (get_object_vars($original) as $name => $value) {
            $this->$name = $value;
        }
    }

    public function daemon($connectionName, $queue, WorkerOptions $options)
    {
        $this->gate->timeouts = ['--timeout' => (int) $options->timeout];

        return parent::daemon($connectionName, $queue, $options);
    }

    /**
     * Waits until oncegate is ready, and then runs one job. Other workers check oncegate in a listener for
     * the Looping event, but `queue:work --once` does not fire that event.
     */
    public function runNextJob($connectionName, $queue, WorkerOptions $options)
    {
        while (!$this->gate->ready()) {
            $this->sleep(1);
            if (getenv(Setup::LISTENER)) {
                // queue:listen would count our wait towards the job's timeout. Let it start a new worker.
                return;
            }
        }

        return parent::runNextJob($connectionName, $queue, $options);
    }

    public function process($connectionName, $job, WorkerOptions $options)
    {
        $this->usedTries = null;
        app(Completion::class)->around(fn () => parent::process($connectionName, $job, $options));
    }

    protected function markJobAsFailedIfAlreadyExceedsMaxAttempts($connectionName, $job, $maxTries)
    {
        $this->gate->currentJob = $job;
        $this->deferred = null;
        $claim = null;
        $this->runs = 0;
        if (($job->payload()['job'] ?? '') !== CallQueuedHandler::class . '@call') {
            $this->gate->unclaimed("{$job->resolveName()} is a Class@method string");
        } elseif ($job->attempts() > 1 || $job->retryUntil()) {
            // If the job cannot be unserialized, let Laravel report that when it runs the
            // job.
            $subject = rescue(fn () => app(Handler::class)->subjectOf($job), null, false);
            $claim = $subject ? $this->gate->peek($subject) : null;
            if ($claim && !$subject->byValue()) {
                $this->reportChangedUuid($job, $claim);
            }
        }
        if ($claim && $this->gate->usesAgent($subject)) {
            $this->deferred = [$job, $connectionName, $maxTries];
            if ($claim['result'] === 'free' && !isset($claim['attempt'])) {
                // oncegate has no record of an attempt. If this is a retry, the job may be crashing before it gets
                // its claim, which is when tries are normally checked. Check them now to prevent endless retries.
                $this->checkAttempts($job, $connectionName, $maxTries, 0, self::MAX_CRASHES);
            }
        } elseif ($claim === null || $claim['result'] === 'free') {
            $this->checkAttempts($job, $connectionName, $maxTries, $claim['attempt'] ?? 0);
        } else {
            $this->deferred = [$job, $connectionName, $maxTries];
        }
    }

    protected function markJobAsFailedIfWillExceedMaxAttempts($connectionName, $job, $maxTries, Throwable $e)
    {
        if (self::mayCatchTimeout($job)) {
            return;
        }
        // If the job timed out, its transaction is still open. Roll it back first, or Laravel's record of the
        // failure would be written inside that transaction and lost.
        JobRun::abort($e);
        $tries = $job->maxTries() ?? $maxTries;
        if ($this->usedTries !== null) {
            Counts::add($job, Counts::TRIES);
            if ($job->retryUntil() || $this->usedTries + 1 >= $tries) {
                parent::markJobAsFailedIfWillExceedMaxAttempts($connectionName, $job, $maxTries, $e);
            }

            return;
        }
        // Laravel's timeout handler calls this method before it kills the process, so avoid I/O that could
        // delay the kill. Counts::of() reads the cache, so call it only if the job seems to have no tries
        // left.
        $lastRun = $this->runs === 0 || $this->runs + 1 >= $tries;
        $exhausted = $lastRun && $tries > 0 && $job->attempts() >= $tries;
        if ($job->retryUntil() || ($exhausted && $job->attempts() - Counts::of($job, Counts::WAITS) >= $tries)) {
            parent::markJobAsFailedIfWillExceedMaxAttempts($connectionName, $job, $maxTries, $e);
        }
    }

    protected function markJobAsFailedIfWillExceedMaxExceptions($connectionName, $job, Throwable $e)
    {
        // Laravel counts exceptions in the cache, which the agent would take for the running job's work.
        if (!self::mayCatchTimeout($job)) {
            parent::markJobAsFailedIfWillExceedMaxExceptions($connectionName, $job, $e);
        }
    }

    /**
     * Reports whether Laravel is about to throw a timeout into a job under the agent, which it can do since 13.33. The
     * run must then go on. If the job does not catch the exception, Laravel handles it like any other.
     */
    private static function mayCatchTimeout(Job $job): bool
    {
        return !(self::$killOnTimeout ?? true) && Run::current() !== null && !$job->shouldFailOnTimeout();
    }

    /**
     * Fails the job if it has used up its tries, unless that was already checked when the worker took the
     * job. Call it once the job has its claim. $runs is the number of earlier attempts in the claim.
     */
    public function checkDeferredAttempts(Job $job, int $runs): void
    {
        $this->runs = $runs;
        [$deferred, $connectionName, $maxTries] = $this->deferred;
        if ($deferred === $job) {
            $this->checkAttempts($job, $connectionName, $maxTries, $runs);
        }
    }

    /**
     * Fails a job under the agent if it has used up its tries. Up to MAX_CRASHES crashes do not count,
     * because they changed nothing. $runs is the number of earlier attempts that the claim records.
     */
    public function checkAgentTries(Job $job, int $runs): void
    {
        $this->usedTries = $job->attempts() > 1 ? Counts::of($job, Counts::TRIES) : 0;
        [$deferred, $connectionName, $maxTries] = $this->deferred;
        if ($deferred !== $job) {
            return;
        }
        if ($this->usedTries >= ($job->maxTries() ?? $maxTries)) {
            parent::markJobAsFailedIfAlreadyExceedsMaxAttempts($connectionName, $job, $maxTries);
        }
        $this->checkAttempts($job, $connectionName, $maxTries, $runs, self::MAX_CRASHES);
    }

    /**
     * Warns if a redelivered job has no claim, because its queue driver may change the UUID on each delivery.
     * Laravel's own drivers keep the UUID and cause no warning. With them, a missing claim only means that a
     * worker died before it claimed the job.
     */
    private function reportChangedUuid(Job $job, array $claim): void
    {
        if ($job->attempts() <= 1 || $claim['result'] !== 'free' || isset($claim['attempt'])) {
            return;
        }
        $classes = [$job::class, $this->manager->connection($job->getConnectionName())::class];
        if (preg_grep('/^(Illuminate|Laravel)\\\\[^@]+$/', $classes, PREG_GREP_INVERT)) {
            $this->gate->unclaimed(
                "the earlier tries of {$job->resolveName()} have no claim; check that its queue driver keeps the UUID"
            );
        }
    }

    /**
     * Fails the job if it has used up its maximum tries plus $extra. $runs is the number of attempts that the claim
     * records. It is needed because $job->attempts() also counts deliveries that were postponed without running.
     */
    private function checkAttempts(Job $job, $connectionName, $maxTries, int $runs, int $extra = 0): void
    {
        $tries = ($job->maxTries() ?? $maxTries) + $extra;
        $spent = ($runs === 0 || $runs >= $tries)
            && $tries > $extra
            && $job->attempts() > $tries
            && $job->attempts() - Counts::of($job, Counts::WAITS) > $tries;
        if ($spent || $job->retryUntil()) {
            parent::markJobAsFailedIfAlreadyExceedsMaxAttempts($connectionName, $job, $maxTries);
        }
    }
}
