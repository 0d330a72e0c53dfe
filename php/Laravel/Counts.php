<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;

/**
 * Counts how a job's deliveries ended, because the queue counts every delivery as a try. The counts are in
 * Laravel's cache. The claim cannot track them, because several jobs may share it and it outlives queue:retry.
 */
final class Counts
{
    /** The job was postponed without running. If the cache loses this count, the job may fail early. */
    public const WAITS = 'waits';

    /**
     * A job with a transaction used up a try, for example by throwing. If the cache loses this count, the job
     * gets up to Worker::MAX_CRASHES more tries.
     */
    public const TRIES = 'tries';

    private const TTL = 7 * 86400;

    public static function of(Job $job, string $kind): int
    {
        return self::all($job)[$kind] ?? 0;
    }

    /** Returns whether an earlier delivery of a job with a transaction ended without being counted. */
    public static function hasCrashed(Job $job): bool
    {
        return $job->attempts() > 1 && $job->attempts() - 1 > array_sum(self::all($job));
    }

    public static function add(Job $job, string $kind): void
    {
        $counts = self::all($job);
        $counts[$kind] = ($counts[$kind] ?? 0) + 1;
        rescue(fn () => app('cache.store')->put(self::key($job), $counts, self::TTL));
    }

    /** Forgets the counts if this is the job's first attempt, because queue:retry restarts its attempts at 1. */
    public static function restart(Job $job): void
    {
        if ($job->attempts() === 1) {
            rescue(fn () => app('cache.store')->forget(self::key($job)), null, false);
        }
    }

    private static function all(Job $job): array
    {
        return (array) rescue(fn () => app('cache.store')->get(self::key($job)), [], false);
    }

    private static function key(Job $job): string
    {
        return 'oncegate-counts:' . ($job->uuid() ?? sha1($job->payload()['data']['command'] ?? ''));
    }
}
