<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Queue\CallQueuedHandler;
use Illuminate\Queue\Jobs\SyncJob;
use Throwable;

/**
 * Runs one job: begin, middleware and handle, settle, chain and batch; then Laravel deletes it.
 * A job that comes again when it is done is left out, and what follows the settle is repeated.
 */
final class Handler extends CallQueuedHandler
{
    private Job $queued;

    private ?Subject $subject = null;

    /** Says what a job is claimed as, before it is fired. */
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
        if (! $this->subject = Subject::of($job, fn () => $command, $this->gate())) {
            $this->gate()->unclaimed("the payload of {$job->resolveName()} has no uuid");

            return parent::dispatchThroughMiddleware($job, $command);
        }
        if ($this->subject->byValue()) {
            Waits::restart($job);
        }
        $claim = $this->gate()->begin($this->subject);
        if ($claim['result'] === 'run') {
            $this->run($job, $command, $claim);
        } elseif ($claim['result'] === 'done') {
            Log::line("$this->subject is done, and is left out");
            Chain::restore($command, $claim, $this->subject->id);
        } elseif ($claim['result'] !== 'held') {
            $this->postpone($this->subject, $claim, $claim['retry_after'] ?? 1);
        } elseif (isset($claim['may_run_for'])) { // its worker may yet say how it ended
            $this->postpone($this->subject, $claim, $claim['may_run_for']);
        } else {
            $job->fail(new Held("An earlier try may have taken effect. See `oncegate claims show '$this->subject'`, decide, and retry the job."));
        }
    }

    private function run(Job $job, object $command, array $claim): void
    {
        $chain = Chain::of($command);
        $this->dispatcher = $bus = new Bus($this->dispatcher, $job);
        try {
            $this->container['queue.worker']->checkDeferredAttempts($job, $claim['attempt'] - 1);
            $this->gate()->within($claim, fn () => parent::dispatchThroughMiddleware($job, $command));
        } catch (Throwable $e) {
            $bus->thrown[] = $e;
            $this->settleUndone($claim, $bus, get_debug_type($e));

            throw $e;
        } finally {
            $this->dispatcher = $bus->dispatcher;
        }
        if ($job->isReleased() || $job->hasFailed()) {
            $this->settleUndone($claim, $bus, $job->hasFailed() ? 'the job failed itself' : 'the job released itself');

            return;
        }
        if (! $bus->returned && $this->subject->byValue()) { // done would leave out the jobs that can still do it
            $this->settleUndone($claim, $bus, 'a middleware dropped the job');

            return;
        }
        try {
            $answer = Chain::save($command, $chain, $this->subject->id);
        } finally {
            $this->gate()->settle($claim, 'done', $answer ?? '');
        }
    }

    /** Releases the claim, unless the job may have taken effect. */
    private function settleUndone(array $claim, Bus $bus, string $detail): void
    {
        if ($bus->returned) { // not done: a middleware may have rolled it back
            $this->gate()->settle($claim, 'unknown', detail: "after handle() had returned: $detail");

            return;
        }
        $classes = $this->gate()->scope($this->subject->scope)['unknown_exceptions'] ?? [];
        $doubt = current(array_filter($bus->thrown, fn ($e) => array_filter($classes, fn ($class) => $e instanceof $class)));
        $this->gate()->settle($claim, $doubt ? 'unknown' : 'released', detail: $doubt ? get_debug_type($doubt) : $detail);
    }

    protected function ensureNextJobInChainIsDispatched($command)
    {
        $push = fn () => parent::ensureNextJobInChainIsDispatched($command);
        $this->subject?->id === null ? $push() : Chain::push($command, $this->subject->id, $push);
    }

    /** Counting can't be repeated, and so has a claim of its own. */
    protected function ensureSuccessfulBatchJobIsRecorded($command)
    {
        if ($this->subject?->id === null || ! method_exists($command, 'withBatchId') || empty($command->batchId)) {
            return parent::ensureSuccessfulBatchJobIsRecorded($command);
        }
        $claim = $this->gate()->begin($counter = $this->subject->batch());
        if ($claim['result'] === 'run') {
            try {
                parent::ensureSuccessfulBatchJobIsRecorded($command);
                $ending = 'done';
            } finally {
                $this->gate()->settle($claim, $ending ?? 'unknown');
            }
        } elseif ($claim['result'] !== 'done') { // held too: failing the job would cancel its batch
            $this->postpone($counter, $claim, $claim['retry_after'] ?? 1);
        }
    }

    /**
     * Gives the job back. The more often, the longer: the table of jobs counts attempts up to 255.
     * SQS hides a message for less than 12 hours.
     */
    private function postpone(Subject $subject, array $claim, float $seconds): void
    {
        $seconds = (int) ceil(min(max($seconds, $this->queued->attempts() ** 3 / 1000), 6 * 3600));
        Log::line("$subject is {$claim['result']}; the job comes again in {$seconds}s");
        if ($subject->byValue()) {
            Waits::add($this->queued);
        }
        $this->queued->release($seconds);
    }

    private function gate(): Gate
    {
        return $this->container->make(Gate::class);
    }
}
