<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;

/**
 * How often a job was given back for a value's claim, which can't tell its runs from other jobs'.
 * Where Laravel's cache has lost that, waits count as tries: the job fails, and can be retried.
 */
final class Waits
{
    private const KEPT = 7 * 86400;

    public static function of(Job $job): int
    {
        return (int) rescue(fn () => app('cache.store')->get(self::key($job)), 0, false);
    }

    public static function add(Job $job): void
    {
        rescue(fn () => app('cache.store')->put(self::key($job), self::of($job) + 1, self::KEPT));
    }

    /** queue:retry counts a job's attempts from 1 again. */
    public static function restart(Job $job): void
    {
        if ($job->attempts() === 1) {
            rescue(fn () => app('cache.store')->forget(self::key($job)), null, false);
        }
    }

    private static function key(Job $job): string
    {
        return 'oncegate-waits:'.($job->uuid() ?? sha1($job->payload()['data']['command'] ?? ''));
    }
}
