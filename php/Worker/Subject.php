<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Contracts\Queue\Job;

/** The scope and key under which a job is claimed. */
final class Subject
{
    /**
     * @param string|null $id The same for all copies and retries of a job. It is the key unless unique_by is set.
     */
    private function __construct(
        public string $scope,
        public string $key,
        public ?string $id,
        public string $name,
    ) {
    }

    /**
     * Returns the scope and key of a job, or null if nothing identifies the job.
     *
     * @param callable(): object $command Called only if the job's scope sets unique_by.
     */
    public static function of(Job $job, callable $command, Gate $gate): ?self
    {
        $payload = $job->payload();
        $scope = Gate::JOBS;
        // A job class can have its own scope, jobs/CLASS. Try both the queued class and the display name.
        // Laravel wraps listeners and mailables, so their class appears only as the display name, while an
        // ordinary job can choose any display name.
        foreach ([$payload['data']['commandName'] ?? '', $job->resolveName()] as $class) {
            $own = Gate::JOBS . "/$class";
            if ($gate->scope($own) && $own !== Gate::BATCHES) {
                $scope = $own;
            }
        }
        $selectors = $gate->scope($scope)['value'] ?? [];
        $unique = $selectors ? new UniqueBy($command(), $payload) : null;
        $values = $unique?->values($selectors, $scope) ?? [];
        if ($found = self::retentionWarning($gate->scope($scope), $job->getConnectionName())) {
            Log::once("scopes.$scope.$found; increase unique_for");
        }
        $id = self::key($payload['oncegate'] ?? self::firstTry($payload) ?? self::uuid($job));
        $key = $values ? self::key(...$values, ...$unique->target()) : $id;
        $name = substr(preg_replace('/[^ -~]/', '?', (string) $job->resolveName()), 0, 256);

        if ($key === null) {
            return null;
        }

        return new self($scope, $key, $id, $name);
    }

    /** Returns the job's UUID, or null if it has none or its queue driver invents one on each read. */
    public static function uuid(Job $job): mixed
    {
        $uuid = $job->payload()['uuid'] ?? null;

        return $uuid === ($job->payload()['uuid'] ?? null) ? $uuid : null;
    }

    /** Returns a warning if claims expire before the queue would redeliver a finished job, or else null. */
    public static function retentionWarning(array $scope, ?string $connection): ?string
    {
        $retryAfter = config("queue.connections.$connection.retry_after");
        if (!isset($scope['for']) || $scope['for'] > (float) $retryAfter) {
            return null;
        }

        return "unique_for is {$scope['for']}s, but retry_after is {$retryAfter}s, "
            . 'so a job runs twice if its worker dies before deleting it';
    }

    /**
     * Returns the scope and key of the separate claim under which this job is counted as finished in its
     * batch.
     */
    public function batch(): self
    {
        return new self(Gate::BATCHES, "$this->id/batch", $this->id, $this->name);
    }

    /** Returns whether the key comes from unique_by, so that different jobs can share the claim. */
    public function byValue(): bool
    {
        return $this->key !== $this->id && $this->scope !== Gate::BATCHES;
    }

    public function __toString(): string
    {
        return "$this->scope:$this->key";
    }

    /**
     * Returns the original UUID of a job that Horizon has retried, or null. Horizon gives each retry a new
     * UUID, which would otherwise bypass a held claim.
     */
    private static function firstTry(array $payload): mixed
    {
        $id = $payload['retry_of'] ?? null;
        $jobs = 'Laravel\Horizon\Contracts\JobRepository';
        for ($steps = 0; $id !== null && app()->bound($jobs) && $steps < 1000; $steps++) {
            $earlier = json_decode(app($jobs)->findFailed($id)?->payload ?? '{}', true);
            if (!isset($earlier['retry_of'])) {
                break;
            }
            $id = $earlier['retry_of'];
        }

        return $id;
    }

    /** Encodes values as a unique key in visible ASCII. Returns null if a value is empty or unsupported. */
    private static function key(mixed ...$values): ?string
    {
        $parts = [];
        foreach ($values as $value) {
            if (!is_int($value) && !is_string($value) || $value === '') {
                return null;
            }
            $parts[] = str_replace('%2F', '/', rawurlencode((string) $value));
        }
        $key = implode(',', $parts);

        return strlen($key) > 512 ? 'sha256=' . hash('sha256', $key) : $key;
    }
}
