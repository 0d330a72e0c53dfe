<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;

/**
 * Counts how often a job was postponed while waiting for a unique_by claim, so that those waits do not count
 * as tries. The claim cannot track this, because several jobs share it. If Laravel's cache loses the count,
 * the job may fail early and can be retried.
 */
final class Waits
{
    private const TTL = 7 * 86400;

    public static function of(Job $job): int
    {
        return (int) rescue(fn () => app('cache.store')->get(self::key($job)), 0, false);
    }

    public static function add(Job $job): void
    {
        rescue(fn () => app('cache.store')->put(self::key($job), self::of($job) + 1, self::TTL));
    }

    /**
     * Forgets how often the job was postponed if this is its first attempt. queue:retry restarts a job's
     * attempts at 1, so earlier postponements must no longer be subtracted from them.
     */
    public static function restart(Job $job): void
    {
        if ($job->attempts() === 1) {
            rescue(fn () => app('cache.store')->forget(self::key($job)), null, false);
        }
    }

    private static function key(Job $job): string
    {
        return 'oncegate-waits:' . ($job->uuid() ?? sha1($job->payload()['data']['command'] ?? ''));
    }
}
