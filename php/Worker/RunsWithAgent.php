<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Database\Eloquent\ModelNotFoundException;
use Illuminate\Pipeline\Pipeline;
use Illuminate\Queue\Jobs\DatabaseJob;
use Illuminate\Queue\Middleware\WithoutOverlapping;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use Throwable;

/**
 * Contains Handler's methods for scopes that use the agent. They are in a trait, and not in a separate class,
 * because they call protected methods of Laravel's CallQueuedHandler.
 */
trait RunsWithAgent
{
    private function runWithAgent(Job $job, object $command, array $claim): void
    {
        $attempt = new JobRun($this->gate(), $claim);
        $buffered = new BufferedJob($job);
        $bus = new Bus($this->dispatcher, $buffered);
        try {
            // On a retry, check with mayRun() whether an earlier attempt committed. Do so before checking the tries and
            // running the middleware, either of which could reject a job that is already done.
            if (($claim['attempt'] === 1 && $job->attempts() === 1) || $attempt->mayRun()) {
                $this->container['queue.worker']->checkAgentTries($job, $claim['attempt'] - 1);
                $this->gate()->runWithinAppLimit(
                    $claim,
                    fn () => $this->sendThroughMiddleware($attempt, $buffered, $command, $bus)
                );
            }
        } catch (Throwable $e) {
            $bus->thrown[] = $e;
            $this->settleAttempt($attempt, $bus, get_debug_type($e));

            throw $e;
        } finally {
            if (!$attempt->started && !$job->isReleased()) {
                $this->releaseDispatchLocks($job, $command);
            }
        }
        $this->afterAttempt($attempt, $job, $command, $bus);
    }

    /**
     * Runs the job's middleware and handle(). If the list starts with middleware that Laravel provides, such as
     * WithoutOverlapping, those run outside the Run. Other workers must see their locks and counters
     * immediately, and their locks must not be released before the commit.
     */
    private function sendThroughMiddleware(
        JobRun $attempt,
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
        $watch = fn ($command, $next) => $this->watch($attempt, $job, $command, $bus, $next);
        (new Pipeline($this->container))
            ->send($command)
            ->through([...$outside, $watch, ...$inside])
            ->then(fn ($command) => $bus->dispatchNow($command, $this->resolveHandler($job, $command)));
    }

    private static function isLaravelMiddleware(mixed $middleware): bool
    {
        $class = is_string($middleware) ? $middleware : get_debug_type($middleware);

        return (bool) preg_match('/^Illuminate\\\\Queue\\\\Middleware\\\\\w+$/', $class);
    }

    /**
     * Makes WithoutOverlapping return a previously crashed job to its queue, even if the job uses dontRelease().
     * Otherwise the middleware would find the lock that the crashed attempt left behind, and drop the job.
     */
    private function keepAfterCrash(object|string $middleware): object|string
    {
        if ($middleware instanceof WithoutOverlapping && Counts::hasCrashed($this->queued)) {
            $middleware->releaseAfter ??= $middleware->expiresAfter;
        }

        return $middleware;
    }

    /** Calls $next, which runs the remaining middleware and handle(), under the agent. */
    private function watch(
        JobRun $attempt,
        BufferedJob $job,
        object $command,
        Bus $bus,
        callable $next,
    ): void {
        $this->releaseDispatchLocks($job, $command);
        $this->setJobInstanceIfNecessary($job, $command);
        try {
            $attempt->run(function () use ($job, $command, $bus, $next): ?string {
                $changes = new Changes($job, $command, $this->subject);
                $this->execute(fn () => $this->completion()->withDeferredWork($job, fn () => $next($command)));
                if ($this->whyUnfinished($job, $bus) === null) {
                    return $changes->encode(maxContext: PHP_INT_MAX);
                }
                $this->flushBeforeCommit($job, Run::current());

                return null;
            });
        } finally {
            $this->setJobInstanceIfNecessary($this->queued, $command);
            // Apply the job's buffered delete(), release() and fail() calls. Skip them if the commit failed, because
            // the job must run again. Also skip them if the job is done, because Laravel deletes it after advancing its
            // chain and batch.
            if (!$attempt->commitFailed && !$attempt->gaveWay && !$attempt->is(Outcome::COMMITTED)) {
                $job->flush();
            }
        }
    }

    /**
     * Applies release() or fail() early where that is safe. Such a job commits without a marker, so a crash between
     * the commit and fail() would repeat its writes.
     */
    private function flushBeforeCommit(BufferedJob $job, Run $run): void
    {
        if ($run->ticket->mode === Ticket::TRACK) {
            if ($job->hasFailed() && $run->hasTakenEffect()) {
                $run->unwatched(fn () => $job->flush());
            }

            return;
        }
        $queueIsInTransaction = $this->queued instanceof DatabaseJob
            && $run->covers((fn () => $this->database->getDatabase())->call($this->queued));
        if ($queueIsInTransaction) {
            $job->flush();
        }
    }

    /** Settles the claim of a job that threw no exception, and returns the job to its queue if it must run again. */
    private function afterAttempt(JobRun $attempt, Job $job, object $command, Bus $bus): void
    {
        $outcome = $attempt->outcome;
        if ($attempt->is(Outcome::COMMITTED)) {
            $attempt->settleDone($this->completion());
            if ($outcome->earlier) {
                Log::line("$this->subject has already committed; skipping the job");
                (new Changes($job, $command, $this->subject))->apply(['response' => $outcome->result]);
            }
        } elseif ($attempt->gaveWay) {
            $attempt->settleFailure('the job gave way to another request');
            $this->postpone($this->subject, ['result' => 'waiting for a lock'], 1);
        } elseif ($outcome->skipped) {
            $attempt->settleFailure('the retry did no work');
            $this->postponeAttempt($this->subject, $attempt);
        } elseif ($attempt->commitFailed) {
            // A failed commit does not use up one of the job's tries.
            $attempt->settleFailure('the commit failed');
            Log::line("the commit of $this->subject failed; retrying the job");
            if (!$job->isDeletedOrReleased()) {
                $job->release(1);
            }
        } elseif (!$attempt->started && !$attempt->is(Outcome::ABSENT)) {
            $attempt->settleFailure();
            if ($attempt->is(Outcome::PARTIAL)) {
                Counts::add($job, Counts::TRIES); // The earlier attempt had an effect, so it uses up a try.
            }
            $this->postponeAttempt($this->subject, $attempt);
        } else {
            $this->settleAttempt($attempt, $bus, $this->whyUnfinished($job, $bus));
            if ($job->isReleased()) {
                Counts::add($job, Counts::TRIES);
            }
        }
    }

    /** @param string|null $failure Why the job did not finish, or null if a middleware has dropped it for good. */
    private function settleAttempt(JobRun $attempt, Bus $bus, ?string $failure): void
    {
        if ($attempt->is(Outcome::COMMITTED) || ($failure === null && !$attempt->started)) {
            $attempt->settleDone($this->completion());

            return;
        }
        if ($unknown = $this->unknownException($bus)) {
            $report = $attempt->outcome->report->addDoubt('threw one of the unknown_exceptions')->causedBy($unknown);
            $report->ended = true;
            $attempt->outcome = new Outcome(Outcome::PARTIAL, report: $report);
        }
        $attempt->settleFailure($failure ?? 'a middleware dropped the job', $bus->doubtfulOutcome());
    }

    /** Calls $update, which updates the counters of the job's batch and runs its callbacks, under the agent. */
    private function updateBatchWithAgent(Subject $counter, array $claim, callable $update): void
    {
        $attempt = new JobRun($this->gate(), $claim);
        try {
            $attempt->run(function () use ($update): string {
                $this->execute($update);

                return '';
            });
        } catch (Throwable $e) {
            $attempt->settleFailure();

            throw $e;
        }
        if ($attempt->is(Outcome::COMMITTED)) {
            $attempt->settleDone($this->completion());
        } else {
            $attempt->settleFailure();
            $this->postponeAttempt($counter, $attempt);
        }
    }

    private function postponeAttempt(Subject $subject, JobRun $attempt): void
    {
        $state = match ($attempt->outcome->outcome) {
            Outcome::BUSY => 'locked by another transaction',
            Outcome::PARTIAL => 'partly done',
            default => 'not done',
        };
        $this->postpone($subject, ['result' => $state], 1);
    }

    /**
     * Handles a job whose Eloquent model no longer exists. The job may have deleted the model itself, in an attempt
     * that committed and then crashed. Such a job is treated as done, unless it still has a chain or batch to
     * advance.
     */
    protected function handleModelNotFound(Job $job, $e)
    {
        $subject = $job->attempts() > 1 ? rescue(fn () => $this->subjectOf($job), null, false) : null;
        if (!$subject || !$this->gate()->usesAgent($subject)) {
            return parent::handleModelNotFound($job, $e);
        }
        try {
            // Claim the job as usual, with a closure in place of its code. The closure runs, and rethrows $e, only
            // if no earlier attempt has taken effect.
            $this->dispatchThroughMiddleware($job, fn () => throw $e);
        } catch (ModelNotFoundException) {
            return parent::handleModelNotFound($job, $e);
        }
        if ($job->isDeletedOrReleased()) {
            return;
        }
        // The job is done, but it cannot be unserialized without its model, so its chain or batch cannot advance. Let
        // Laravel handle the missing model if the job has either, or is encrypted and cannot be inspected.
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
