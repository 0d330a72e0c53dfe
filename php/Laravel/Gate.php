<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Oncegate\Client;
use Oncegate\Refused;
use Oncegate\Unavailable;

/** The claims API as a worker needs it: what it does while oncegate is away, and about Laravel's timeout. */
final class Gate
{
    public const JOBS = 'jobs';

    public const BATCHES = 'jobs/batches';

    /** The seconds that oncegate is waited for where a job has no timeout, and between jobs. */
    private const JOB_TIMEOUT = 60;

    private const IDLE_TIMEOUT = 3;

    /** The worker's --timeout. */
    public int $timeout = 0;

    /** The job that the worker has taken last. */
    public ?Job $taken = null;

    private Client $client;

    private ?array $scopes = null;

    /** The arguments of settles that oncegate has not taken yet. */
    private array $unsent = [];

    private bool $waiting = false;

    public function __construct()
    {
        $this->client = new Client;
    }

    /** Says whether to take a job. While it says no, no try is spent. */
    public function ready(): bool
    {
        try {
            $this->client->timeout = self::IDLE_TIMEOUT;
            $this->flush();
            $obstacle = $this->status() ? null : 'claims are paused, or the store is away';
        } catch (Unavailable $e) {
            $obstacle = $e->getMessage();
        } catch (Refused $e) {
            Log::fatal($e->getMessage());
        }
        if ($this->waiting !== ($obstacle !== null)) {
            $this->waiting = ! $this->waiting;
            Log::line($this->waiting ? "taking no jobs: $obstacle" : 'taking jobs again');
        }

        return ! $this->waiting;
    }

    /** Returns what the configuration says of a scope; null where it has none of that name. */
    public function scope(string $name): ?array
    {
        if ($this->scopes === null) {
            $this->insist(fn () => $this->status());
        }

        return $this->scopes[$name] ?? null;
    }

    public function begin(Subject $subject): array
    {
        // --once sets no alarm. A job that says it may outlast the app limit is refused all the same, not cut.
        $tooLong = $this->taken?->timeout() > $this->scope($subject->scope)['app_limit'] ? (int) $this->taken->timeout() : 0;

        return $this->insist(fn (int $timeout) => $this->client->begin($subject->scope, $subject->key, [
            // A counter is quickly written, however long its job may take.
            'app_limit' => $subject->scope === self::BATCHES ? 0 : ($timeout ?: $tooLong),
            'wait' => $this->scope($subject->scope)['wait'],
            'tags' => ['job' => $subject->name],
            'data' => ['job' => $subject->name, 'value' => $subject->value],
        ]));
    }

    /**
     * Does a claim's work, and ends the process at the app limit where Laravel's timeout would not:
     * then another attempt may begin. With --once the alarm has no handler, and kills.
     */
    public function within(array $claim, callable $work): void
    {
        $alarm = false;
        if (! function_exists('pcntl_alarm')) {
            Log::once('nothing stops a job at its app limit, after which it may run beside itself; install pcntl');
        } elseif ($timeout = pcntl_alarm(0)) {
            pcntl_alarm($timeout);
        } else {
            $seconds = max(1, (int) $claim['may_run_for']);
            Log::once("a job that no timeout ends is stopped after {$seconds}s, its scope's app_limit");
            pcntl_alarm($seconds);
            $alarm = true;
        }
        try {
            $work();
        } finally {
            if ($alarm) {
                pcntl_alarm(0);
            }
        }
    }

    public function peek(Subject $subject): array
    {
        return $this->insist(fn () => $this->client->peek($subject->scope, $subject->key));
    }

    public function unclaimed(string $why): void
    {
        Log::once("runs unclaimed: $why");
        $this->insist(fn () => $this->client->unclaimed(self::JOBS, $why));
    }

    /**
     * Never throws, and never ends the process: a job that has taken effect is best deleted, heard or not.
     * What oncegate has not taken is sent before the next job.
     */
    public function settle(array $claim, string $ending, string $answer = '', string $detail = ''): void
    {
        $this->unsent[] = [$claim['handle'], $ending, $answer, $detail];
        try {
            $this->offTheClock(fn () => $this->flush());
        } catch (Unavailable $e) {
            Log::line("a job ended as $ending, which is not settled yet: {$e->getMessage()}");
        }
    }

    private function flush(): void
    {
        for (; $this->unsent; array_shift($this->unsent)) {
            try {
                if ($this->client->settle(...$this->unsent[0])['result'] === 'lost') {
                    Log::line('a job ended after its claim had been taken over');
                }
            } catch (Refused $e) {
                Log::line("a job's claim can't be settled: {$e->getMessage()}");
            }
        }
    }

    private function status(): bool
    {
        ['ready' => $ready, 'scopes' => $this->scopes] = $this->client->status();
        if (! isset($this->scopes[self::JOBS], $this->scopes[self::BATCHES])) {
            Log::fatal("oncegate's configuration needs scopes: {jobs: {app_limit: 10m}}, and jobs/* among this user's or token's scopes");
        }
        if ($this->timeout > ($limit = $this->scopes[self::JOBS]['app_limit'])) {
            Log::fatal("--timeout is $this->timeout seconds, and scopes.jobs.app_limit $limit; raise that in oncegate's configuration");
        }

        return $ready;
    }

    /** Makes a call without which the job can't go on. What is not the job's fault does not fail it. */
    private function insist(callable $call): mixed
    {
        try {
            return $this->offTheClock(function (int $timeout) use ($call) {
                $this->flush();

                return $call($timeout);
            });
        } catch (Unavailable|Refused $e) {
            if ($e->getCode() === 400) {
                throw $e;
            }
            Log::fatal("{$e->getMessage()}; the job ".($this->requeue() ? 'is queued anew' : 'stays in its queue, and comes again after retry_after'));
        }
    }

    /**
     * Gives a job its first try back, of which no claim knows that it was none. The copy has the same
     * UUID, so that one of the two runs should both remain.
     */
    private function requeue(): bool
    {
        $job = $this->taken;

        return $job?->attempts() === 1 && isset($job->payload()['uuid'], $job->payload()['data']['command']) && rescue(function () use ($job) {
            app('queue')->connection($job->getConnectionName())->pushRaw($job->getRawBody(), $job->getQueue());
            $job->delete();

            return true;
        }, false);
    }

    /**
     * Stops Laravel's timeout for a call, so that waiting fails no job. The call is given the seconds
     * that the job has left; 0 where nothing would end it.
     */
    private function offTheClock(callable $call): mixed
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
