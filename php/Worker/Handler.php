<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Bus\DebounceLock;
use Illuminate\Contracts\Queue\Job;
use Illuminate\Contracts\Queue\ShouldBeUniqueUntilProcessing;
use Illuminate\Queue\CallQueuedHandler;
use Illuminate\Queue\Jobs\SyncJob;
use Oncegate\Agent\Modes\GaveWay;
use Oncegate\Agent\Run;
use Throwable;

/**
 * Runs a job under a claim. The steps are: begin the claim, run the middleware and handle(), settle the
 * claim, and continue the chain or batch. If a job is already done, only the last step is repeated.
 */
final class Handler extends CallQueuedHandler
{
    use RunsWithAgent;

    private Job $queued;

    private ?Subject $subject = null;

    private bool $uniqueLockReleased = false;

    /** Returns the scope and key of a job without running it. */
    public function subjectOf(Job $job): ?Subject
    {
        return Subject::of($job, fn () => $this->getCommand($job->payload()['data']), $this->gate());
    }

    protected function dispatchThroughMiddleware(Job $job, $command)
    {
        if ($job instanceof SyncJob) {
            return parent::dispatchThroughMiddleware($job, $command);
        }
        $this->queued = $job;
        $this->subject = Subject::of($job, fn () => $command, $this->gate());
        if (!$this->subject) {
            $this->gate()->unclaimed("the payload of {$job->resolveName()} has no stable UUID");

            return parent::dispatchThroughMiddleware($job, $command);
        }
        if ($this->subject->byValue() || $this->gate()->usesAgent($this->subject)) {
            Counts::restart($job);
        }
        if ($this->gate()->usesAgent($this->subject)) {
            $this->gate()->withTimeoutPaused(fn () => JobRun::installOnce());
        }
        $claim = $this->gate()->begin($this->subject);
        if (isset($claim['ticket'])) {
            $this->runWithAgent($job, $command, $claim);

            return;
        }
        if ($claim['result'] === 'run') {
            $this->run($job, $command, $claim);

            return;
        }
        $this->releaseDispatchLocks($job, $command);
        if ($claim['result'] === 'done') {
            Log::line("$this->subject is already done; skipping the job");
            (new Changes($job, $command, $this->subject))->apply($claim);
        } elseif ($claim['result'] !== 'held') {
            $this->postpone($this->subject, $claim, $claim['retry_after'] ?? 1);
        } elseif (isset($claim['may_run_for'])) {
            // The event is held, but the worker of the previous attempt may still be running and report an
            // outcome. Wait for that instead of failing the job.
            $this->postpone($this->subject, $claim, $claim['may_run_for']);
        } else {
            $job->fail(new Held(
                "An earlier try may have taken effect. See `oncegate events show '$this->subject'`, "
                . 'resolve the event, and then retry the job.'
            ));
        }
    }

    private function run(Job $job, object $command, array $claim): void
    {
        $changes = new Changes($job, $command, $this->subject);
        $bus = new Bus($this->dispatcher, $job);
        $this->dispatcher = $bus;
        try {
            $this->container['queue.worker']->checkDeferredAttempts($job, $claim['attempt'] - 1);
            $dispatch = fn () => parent::dispatchThroughMiddleware($job, $command);
            $this->gate()->runWithinAppLimit($claim, fn () => $this->execute($dispatch));
        } catch (Throwable $e) {
            $bus->thrown[] = $e;
            $this->settleFailure($claim, $bus, get_debug_type($e));

            throw $e;
        } finally {
            $this->dispatcher = $bus->dispatcher;
        }
        if ($failure = $this->whyUnfinished($job, $bus)) {
            $this->settleFailure($claim, $bus, $failure);

            return;
        }
        try {
            $response = $changes->encode();
        } finally {
            $later = !isset($response) || $changes->incomplete || $this->completion()->hasDeferredWork();
            $this->completion()->done($claim, $response ?? '', $later);
        }
    }

    /** Returns why a job that threw no exception is not done, or null if it is done. */
    private function whyUnfinished(Job $job, Bus $bus): ?string
    {
        return match (true) {
            $job->hasFailed() => 'the job marked itself as failed',
            $job->isReleased() => 'the job released itself',
            // A middleware skipped handle(). If other jobs can have the same key, marking the claim as done would make
            // oncegate skip those jobs too.
            !$bus->returned && $this->subject->byValue() => 'a middleware dropped the job',
            default => null,
        };
    }

    /** Calls $work, and ends the database transactions that it leaves open. Throws if that discards writes. */
    private function execute(callable $work): void
    {
        $enclosing = Transactions::open();
        $writes = $this->container->make(UncommittedWrites::class);
        $writes->watching = true;
        try {
            $work();
            if (Run::current()?->gaveWay()) {
                throw new GaveWay(); // The job caught the first one.
            }
            foreach (array_diff_key(Transactions::open(), $enclosing) as $connection) {
                if ($writes->existOn($connection)) {
                    throw new OpenTransaction();
                }
            }
        } finally {
            $writes->watching = false;
            if (!Run::current()?->gaveWay()) {
                Transactions::rollBack(except: $enclosing);
            }
        }
    }

    /** Settles a failed job as released, or as unknown if it may have taken effect. */
    private function settleFailure(array $claim, Bus $bus, string $detail): void
    {
        if ($bus->returned) {
            // handle() succeeded, but middleware may have rolled back its transaction.
            $this->gate()->settle($claim, $bus->doubtfulOutcome(), detail: "after handle() had returned: $detail");

            return;
        }
        if ($unknown = $this->unknownException($bus)) {
            $this->gate()->settle($claim, 'unknown', detail: get_debug_type($unknown));
        } else {
            $this->gate()->settle($claim, 'released', detail: $detail);
        }
    }

    /** Returns the first of the job's exceptions that the scope lists in unknown_exceptions, or null. */
    private function unknownException(Bus $bus): ?Throwable
    {
        $classes = $this->gate()->scope($this->subject->scope)['unknown_exceptions'] ?? [];
        foreach ($bus->thrown as $e) {
            if (array_filter($classes, fn ($class) => $e instanceof $class)) {
                return $e;
            }
        }

        return null;
    }

    /**
     * Releases the unique lock and the debounce lock of a job that will not run now. Laravel normally
     * releases them just before it calls handle(). Versions before 11.40 have already released the unique
     * lock by this point.
     */
    private function releaseDispatchLocks(Job $job, object $command): void
    {
        $untilProcessing = method_exists($this, 'commandShouldBeUniqueUntilProcessing')
            ? $this->commandShouldBeUniqueUntilProcessing($command)
            : $command instanceof ShouldBeUniqueUntilProcessing;
        $ownsLock = !method_exists($this, 'uniqueJobLockShouldBeReleased')
            || $this->uniqueJobLockShouldBeReleased($job, $command);
        if ($untilProcessing && $ownsLock && !$this->uniqueLockReleased) {
            $this->ensureUniqueJobLockIsReleased($command);
        }
        if (!empty($command->debounceOwner) && method_exists(DebounceLock::class, 'releaseMaxWait')) {
            $this->container->make(DebounceLock::class)->releaseMaxWait($command);
        }
    }

    protected function ensureUniqueJobLockIsReleased($command)
    {
        parent::ensureUniqueJobLockIsReleased($command);
        $this->uniqueLockReleased = true;
    }

    protected function ensureNextJobInChainIsDispatched($command)
    {
        $push = fn () => parent::ensureNextJobInChainIsDispatched($command);
        if ($this->subject?->id === null) {
            $push();
        } else {
            Chain::push($command, $this->subject->id, $push);
        }
    }

    /** Updates the batch counter under a separate claim, because the update is not idempotent. */
    protected function ensureSuccessfulBatchJobIsRecorded($command)
    {
        if ($this->subject?->id === null || !method_exists($command, 'withBatchId') || empty($command->batchId)) {
            return parent::ensureSuccessfulBatchJobIsRecorded($command);
        }
        $counter = $this->subject->batch();
        $update = fn () => parent::ensureSuccessfulBatchJobIsRecorded($command);
        // With the agent, a batch update that always crashes would be retried for ever. After MAX_CRASHES
        // attempts, run the update without the agent, so that the next crash leaves its claim held.
        $keepsCrashing = $this->queued->attempts() > Worker::MAX_CRASHES
            && ($this->gate()->peek($counter)['attempt'] ?? 0) > Worker::MAX_CRASHES;
        $claim = $this->gate()->begin($counter, withAgent: !$keepsCrashing);
        if (isset($claim['ticket'])) {
            $this->updateBatchWithAgent($counter, $claim, $update);
        } elseif ($claim['result'] === 'run') {
            try {
                $update();
            } catch (Throwable $e) {
                $this->gate()->settle($claim, 'unknown');

                throw $e;
            }
            $this->completion()->done($claim);
        } elseif ($claim['result'] !== 'done') {
            // Postpone even a held claim, because failing the job would cancel its batch.
            $this->postpone($counter, $claim, $claim['retry_after'] ?? 1);
        }
    }

    /**
     * Releases the job back to the queue. The delay grows with each attempt, because the jobs table can count
     * only 255 attempts. It is capped below SQS's limit of 12 hours.
     */
    private function postpone(Subject $subject, array $claim, float $seconds): void
    {
        $seconds = (int) ceil(min(max($seconds, $this->queued->attempts() ** 3 / 1000), 6 * 3600));
        Log::line("$subject is {$claim['result']}; retrying the job in {$seconds}s");
        if ($subject->byValue() || $this->gate()->usesAgent($subject)) {
            Counts::add($this->queued, Counts::WAITS);
        }
        $this->queued->release($seconds);
    }

    private function completion(): Completion
    {
        return $this->container->make(Completion::class);
    }

    private function gate(): Gate
    {
        return $this->container->make(Gate::class);
    }
}
