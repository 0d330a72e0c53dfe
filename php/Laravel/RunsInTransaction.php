<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Database\Eloquent\ModelNotFoundException;
use Illuminate\Pipeline\Pipeline;
use Illuminate\Queue\Jobs\DatabaseJob;
use Illuminate\Queue\Middleware\WithoutOverlapping;
use Oncegate\Transaction\Outcome;
use Oncegate\Transaction\Run;
use Throwable;

/** The part of Handler for scopes with `transaction: true`. It is a trait because it calls protected methods. */
trait RunsInTransaction
{
    private function runInTransaction(Job $job, object $command, array $claim): void
    {
        $transaction = new JobTransaction($this->gate(), $claim);
        $buffered = new BufferedJob($job);
        $bus = new Bus($this->dispatcher, $buffered);
        try {
            // On a retry, read the marker first. A job that has committed must not fail for lack of tries, or
            // wait for a lock that its middleware left behind.
            if (($claim['attempt'] === 1 && $job->attempts() === 1) || $transaction->mayRun()) {
                $this->container['queue.worker']->checkTransactionTries($job, $claim['attempt'] - 1);
                $this->gate()->runWithinAppLimit(
                    $claim,
                    fn () => $this->sendThroughMiddleware($transaction, $buffered, $command, $bus)
                );
            }
        } catch (Throwable $e) {
            $bus->thrown[] = $e;
            $this->settleTransaction($transaction, $bus, get_debug_type($e));

            throw $e;
        } finally {
            if (!$transaction->started && !$job->isReleased()) {
                $this->releaseDispatchLocks($job, $command);
            }
        }
        $this->afterTransaction($transaction, $job, $command, $bus);
    }

    /**
     * Runs the job's middleware and handle(). The transaction begins after any of Laravel's own middleware at the
     * start of the list. Their locks and counters must be visible to other workers, and must outlast the commit.
     */
    private function sendThroughMiddleware(
        JobTransaction $transaction,
        BufferedJob $job,
        object $command,
        Bus $bus,
    ): void {
        $declared = method_exists($command, 'middleware') ? $command->middleware() : [];
        $inside = array_values(array_merge($declared, $command->middleware ?? []));
        $outside = [];
        while ($inside && self::isLaravelMiddleware($inside[0])) {
            $outside[] = $this->keepAfterCrash(array_shift($inside));
        }
        $transact = fn ($command, $next) => $this->transact($transaction, $job, $command, $bus, $next);
        (new Pipeline($this->container))
            ->send($command)
            ->through([...$outside, $transact, ...$inside])
            ->then(fn ($command) => $bus->dispatchNow($command, $this->resolveHandler($job, $command)));
    }

    private static function isLaravelMiddleware(mixed $middleware): bool
    {
        $class = is_string($middleware) ? $middleware : get_debug_type($middleware);

        return (bool) preg_match('/^Illuminate\\\\Queue\\\\Middleware\\\\\w+$/', $class);
    }

    /** Stops WithoutOverlapping::dontRelease() from dropping the job because of the lock that its own crash left. */
    private function keepAfterCrash(object|string $middleware): object|string
    {
        if ($middleware instanceof WithoutOverlapping && Counts::hasCrashed($this->queued)) {
            $middleware->releaseAfter ??= $middleware->expiresAfter;
        }

        return $middleware;
    }

    /** Calls $next, which runs the remaining middleware and handle(), in the transaction. */
    private function transact(
        JobTransaction $transaction,
        BufferedJob $job,
        object $command,
        Bus $bus,
        callable $next,
    ): void {
        $this->releaseDispatchLocks($job, $command);
        $this->setJobInstanceIfNecessary($job, $command);
        try {
            $transaction->run(function () use ($job, $command, $bus, $next): ?string {
                $changes = new Changes($job, $command, $this->subject);
                $this->execute(fn () => $this->completion()->withDeferredWork($job, fn () => $next($command)));
                if ($this->whyUnfinished($job, $bus) === null) {
                    return $changes->encode(maxContext: PHP_INT_MAX);
                }
                // No marker will record this run. If possible, commit the release or failure with its writes.
                if ($this->queueIsInTransaction()) {
                    $job->flush();
                }

                return null;
            });
        } finally {
            $this->setJobInstanceIfNecessary($this->queued, $command);
            // Laravel deletes a committed job later, after it has advanced the job's chain and batch.
            if (!$transaction->commitFailed && !$transaction->is(Outcome::COMMITTED)) {
                $job->flush();
            }
        }
    }

    private function queueIsInTransaction(): bool
    {
        return $this->queued instanceof DatabaseJob
            && Run::current()->covers((fn () => $this->database->getDatabase())->call($this->queued));
    }

    /** Settles the claim of a job that threw no exception, and returns the job to its queue if it must run again. */
    private function afterTransaction(JobTransaction $transaction, Job $job, object $command, Bus $bus): void
    {
        $outcome = $transaction->outcome;
        if ($transaction->is(Outcome::COMMITTED)) {
            $transaction->settleDone($this->completion());
            if ($outcome->earlier) {
                Log::line("$this->subject has already committed; skipping the job");
                (new Changes($job, $command, $this->subject))->apply(['response' => $outcome->result]);
            }
        } elseif ($transaction->commitFailed) {
            // Like a crash, this does not use up a try.
            $transaction->settleFailure('the commit failed');
            Log::line("the commit of $this->subject failed; retrying the job");
            if (!$job->isDeletedOrReleased()) {
                $job->release(1);
            }
        } elseif (!$transaction->started && !$transaction->is(Outcome::ABSENT)) {
            $transaction->settleFailure();
            if ($transaction->is(Outcome::PARTIAL)) {
                Counts::add($job, Counts::TRIES); // The earlier crash was not rolled back.
            }
            $this->postponeTransaction($this->subject, $transaction);
        } else {
            $this->settleTransaction($transaction, $bus, $this->whyUnfinished($job, $bus));
            if ($job->isReleased()) {
                Counts::add($job, Counts::TRIES);
            }
        }
    }

    /** @param string|null $failure Why the job did not finish, or null if a middleware has dropped it for good. */
    private function settleTransaction(JobTransaction $transaction, Bus $bus, ?string $failure): void
    {
        if ($transaction->is(Outcome::COMMITTED) || ($failure === null && !$transaction->started)) {
            $transaction->settleDone($this->completion());

            return;
        }
        if ($unknown = $this->unknownException($bus)) {
            $effect = $transaction->outcome->effect ?? 'threw one of the unknown_exceptions';
            $transaction->outcome = (new Outcome(Outcome::PARTIAL, effect: $effect))->causedBy($unknown);
        }
        $transaction->settleFailure($failure ?? 'a middleware dropped the job');
    }

    /** Calls $update, which updates the counters of the job's batch and runs its callbacks, in a transaction. */
    private function updateBatchInTransaction(Subject $counter, array $claim, callable $update): void
    {
        $transaction = new JobTransaction($this->gate(), $claim);
        try {
            $transaction->run(function () use ($update): string {
                $this->execute($update);

                return '';
            });
        } catch (Throwable $e) {
            $transaction->settleFailure();

            throw $e;
        }
        if ($transaction->is(Outcome::COMMITTED)) {
            $transaction->settleDone($this->completion());
        } else {
            $transaction->settleFailure();
            $this->postponeTransaction($counter, $transaction);
        }
    }

    private function postponeTransaction(Subject $subject, JobTransaction $transaction): void
    {
        $state = match ($transaction->outcome->outcome) {
            Outcome::BUSY => 'locked by another transaction',
            Outcome::PARTIAL => 'partly done',
            default => 'not done',
        };
        $this->postpone($subject, ['result' => $state], 1);
    }

    /** Checks whether the job itself deleted the model, in an attempt that committed and then crashed. */
    protected function handleModelNotFound(Job $job, $e)
    {
        $subject = $job->attempts() > 1 ? rescue(fn () => $this->subjectOf($job), null, false) : null;
        if (!$subject || !$this->gate()->usesTransaction($subject)) {
            return parent::handleModelNotFound($job, $e);
        }
        try {
            // This closure takes the place of the job, so it runs only if the job has not taken effect.
            $this->dispatchThroughMiddleware($job, fn () => throw $e);
        } catch (ModelNotFoundException) {
            return parent::handleModelNotFound($job, $e);
        }
        if ($job->isDeletedOrReleased()) {
            return;
        }
        // A job that cannot be unserialized cannot advance its chain or batch, so Laravel must report it.
        $serialized = $job->payload()['data']['command'];
        if (!str_starts_with($serialized, 'O:') || preg_match('/"chained";a:[1-9]|"batchId";s:/', $serialized)) {
            return parent::handleModelNotFound($job, $e);
        }
        if (method_exists($this, 'ensureUniqueJobLockIsReleasedViaContext')) {
            $this->ensureUniqueJobLockIsReleasedViaContext();
        }
        $job->delete();
    }
}
