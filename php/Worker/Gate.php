<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Contracts\Queue\Job;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Client;
use Oncegate\RejectedException;
use Oncegate\UnavailableException;

/** Wraps the claims API for a queue worker. It handles oncegate outages and Laravel's job timeout. */
final class Gate
{
    public const JOBS = 'jobs';

    public const BATCHES = 'jobs/batches';

    /** Seconds to wait for oncegate during a job that has no timeout. */
    private const JOB_TIMEOUT = 60;

    /** Seconds to wait for oncegate between jobs. */
    private const IDLE_TIMEOUT = 3;

    /**
     * @var array<string, int> The workers' job timeouts in seconds, which must not exceed app_limit. Each key
     * names the setting in error messages, for example "--timeout".
     */
    public array $timeouts = [];

    /** The job that the worker reserved most recently. */
    public ?Job $currentJob = null;

    /** Whether this process detects external effects. If it does not, it cannot run jobs under the agent. */
    public bool $detectsEffects = false;

    private Client $client;

    private ?array $scopes = null;

    /** The arguments of settle calls that have not reached oncegate yet. */
    private array $unsent = [];

    private bool $waiting = false;

    /** The seconds that were left on the alarm of runWithinAppLimit(), or 0 if it set none. */
    private int $remaining = 0;

    public function __construct()
    {
        $this->client = new Client();
    }

    /**
     * Returns whether oncegate can grant claims. If it cannot, the worker should take no job from the queue,
     * because that would use up one of the job's tries.
     */
    public function ready(): bool
    {
        try {
            $this->client->timeout = self::IDLE_TIMEOUT;
            $this->flush();
            $reason = $this->status() ? null : 'the store is unavailable';
        } catch (UnavailableException $e) {
            $reason = $e->getMessage();
        } catch (RejectedException $e) {
            Log::fatal($e->getMessage());
        }
        if ($this->waiting !== ($reason !== null)) {
            $this->waiting = !$this->waiting;
            Log::line($this->waiting ? "taking no jobs: $reason" : 'taking jobs again');
        }

        return !$this->waiting;
    }

    /** Returns whether oncegate has reported its scopes, which it does even while its store is down. */
    public function hasResponded(): bool
    {
        return $this->scopes !== null;
    }

    /** Returns a scope's settings, or null if the scope does not exist. */
    public function scope(string $name): ?array
    {
        if ($this->scopes === null) {
            $this->callOrExit(fn () => $this->status());
        }

        return $this->scopes[$name] ?? null;
    }

    public function usesAgent(Subject $subject): bool
    {
        return isset($this->scope($subject->scope)['agent']);
    }

    /**
     * Asks oncegate whether any scope uses the agent. If the request fails, this method returns true
     * instead of trying again.
     */
    public static function mayUseAgent(): bool
    {
        try {
            return array_column((new Client(timeout: 0))->status()['scopes'], 'agent') !== [];
        } catch (UnavailableException | RejectedException) {
            return true;
        }
    }

    /**
     * Asks oncegate for a claim. A claim that is granted includes a `ticket` if $withAgent is true, the scope uses
     * the agent, and this process detects external effects.
     */
    public function begin(Subject $subject, bool $withAgent = true): array
    {
        // oncegate rejects a job whose timeout exceeds app_limit, which is better than killing the job
        // halfway. We normally read the timeout from Laravel's alarm, but `queue:work --once` sets no alarm,
        // so also check the timeout that the job declares.
        $declared = $this->currentJob?->timeout();
        $tooLong = $declared > $this->scope($subject->scope)['app_limit'] ? (int) $declared : 0;

        return $this->callOrExit(fn (int $timeout) => $this->client->begin($subject->scope, $subject->key, [
            // Updating the batch counter is fast, so the job's timeout does not apply.
            'app_limit' => $subject->scope === self::BATCHES ? 0 : ($timeout ?: $tooLong),
            'wait' => $this->scope($subject->scope)['wait'],
            'agent' => $withAgent && $this->detectsEffects,
            'tags' => ['job' => $subject->name],
        ]));
    }

    /**
     * Runs $work. If Laravel has set no timeout, this sets an alarm that ends the process at the app limit,
     * because another attempt may start after that. With --once, SIGALRM has no handler and kills PHP.
     */
    public function runWithinAppLimit(array $claim, callable $work): void
    {
        $alarm = false;
        if (!function_exists('pcntl_alarm')) {
            Log::once('jobs cannot be stopped at their app limit, so two attempts may overlap; install pcntl');
        } elseif ($timeout = pcntl_alarm(0)) {
            pcntl_alarm($timeout);
        } else {
            $seconds = max(1, (int) $claim['may_run_for']);
            Log::once("jobs without a timeout are stopped after {$seconds}s, their scope's app_limit");
            pcntl_alarm($seconds);
            $alarm = true;
        }
        try {
            $work();
        } finally {
            if ($alarm) {
                $this->remaining = max(1, pcntl_alarm(0));
            }
        }
    }

    /** Restarts the alarm of runWithinAppLimit(), for work that continues under the same claim. */
    public function resumeAppLimit(): void
    {
        if ($this->remaining > 0) {
            pcntl_alarm(pcntl_alarm(0) ?: $this->remaining);
        }
    }

    public function endAppLimit(): void
    {
        if ($this->remaining > 0) {
            pcntl_alarm(0);
            $this->remaining = 0;
        }
    }

    public function peek(Subject $subject): array
    {
        return $this->callOrExit(fn () => $this->client->peek($subject->scope, $subject->key));
    }

    public function unclaimed(string $why): void
    {
        Log::once("running a job without a claim: $why");
        $this->callOrExit(fn () => $this->client->unclaimed(self::JOBS, $why));
    }

    /**
     * Records a job's outcome. It never throws or exits, because a finished job should be deleted even if
     * oncegate is down. An outcome that cannot be sent now is sent before the next job.
     */
    public function settle(array $claim, string $outcome, string $response = '', string $detail = ''): void
    {
        $this->unsent[] = [$claim['handle'], $outcome, $response, $detail, $claim['agent'] ?? null];
        try {
            $this->withTimeoutPaused(fn () => $this->flush());
        } catch (UnavailableException $e) {
            Log::line("could not save a job's outcome ($outcome) yet: {$e->getMessage()}");
        }
    }

    private function flush(): void
    {
        while ($this->unsent) {
            try {
                if ($this->client->settle(...$this->unsent[0])['result'] === 'lost') {
                    Log::line('a job ended after its claim had been taken over');
                }
            } catch (RejectedException $e) {
                Log::line("could not settle a job's claim: {$e->getMessage()}");
            }
            array_shift($this->unsent);
        }
    }

    private function status(): bool
    {
        ['ready' => $ready, 'scopes' => $this->scopes] = $this->client->status();
        if (!isset($this->scopes[self::JOBS], $this->scopes[self::BATCHES])) {
            Log::fatal(
                "add `scopes: {jobs: {app_limit: 10m}}` to oncegate's configuration, "
                . 'and allow jobs/* for this user or token'
            );
        }
        if (!$this->detectsEffects && array_column($this->scopes, 'agent')) {
            Log::fatal('the agent was turned on after this worker started; start the worker again to use it');
        }
        if (in_array(Ticket::TRANSACTION, array_column($this->scopes, 'agent'), true)) {
            JobRun::requireTransactions();
        }
        $limit = $this->scopes[self::JOBS]['app_limit'];
        foreach ($this->timeouts as $setting => $seconds) {
            if ($seconds > $limit) {
                Log::fatal(
                    "$setting is $seconds seconds, but scopes.jobs.app_limit is $limit; "
                    . "raise app_limit in oncegate's configuration"
                );
            }
        }

        return $ready;
    }

    /**
     * Makes an API call without which the current job cannot continue. If oncegate rejects the request as
     * invalid, this throws, which fails the job. After any other error, the worker exits and the job stays in
     * the queue.
     */
    private function callOrExit(callable $call): mixed
    {
        try {
            return $this->withTimeoutPaused(function (int $timeout) use ($call) {
                $this->flush();

                return $call($timeout);
            });
        } catch (UnavailableException | RejectedException $e) {
            if ($e->getCode() === 400) {
                throw $e;
            }
            $state = $this->requeue() ? 'was requeued' : 'stays in its queue and will be retried after retry_after';
            Log::fatal("{$e->getMessage()}; the job $state");
        }
    }

    /**
     * If the current job is on its first try, replaces it with a new copy in the queue, so that an oncegate
     * outage does not use up that try. Returns whether it did so. The copy has the same UUID, so the work
     * runs only once even if the original cannot be deleted.
     */
    private function requeue(): bool
    {
        $job = $this->currentJob;
        if ($job?->attempts() !== 1 || Subject::uuid($job) === null || !isset($job->payload()['data']['command'])) {
            return false;
        }

        return rescue(function () use ($job) {
            app('queue')->connection($job->getConnectionName())->pushRaw($job->getRawBody(), $job->getQueue());
            $job->delete();

            return true;
        }, false);
    }

    /**
     * Pauses Laravel's timeout during $call, so that waiting for oncegate cannot fail the job. $call receives
     * the job's remaining time in seconds, or 0 if it has no timeout.
     */
    public function withTimeoutPaused(callable $call): mixed
    {
        $timeout = function_exists('pcntl_alarm') ? pcntl_alarm(0) : 0;
        $this->client->timeout = max($timeout ?: self::JOB_TIMEOUT, self::IDLE_TIMEOUT);
        try {
            return $call($timeout);
        } finally {
            if ($timeout > 0) {
                pcntl_alarm($timeout);
            }
        }
    }
}
