<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Events\CallQueuedListener;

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
        public int|string|null $value = null,
    ) {
    }

    /**
     * Returns the job's subject, or null if the job has nothing that identifies it.
     *
     * @param callable(): object $command Called only if the job's scope sets unique_by.
     */
    public static function of(Job $job, callable $command, Gate $gate): ?self
    {
        $payload = $job->payload();
        $scope = Gate::JOBS;
        // Check both names. Listeners and mailables have their class as the display name, but jobs can override it.
        foreach ([$payload['data']['commandName'] ?? '', $job->resolveName()] as $class) {
            $own = Gate::JOBS . "/$class";
            if ($gate->scope($own) && $own !== Gate::BATCHES) {
                $scope = $own;
            }
        }
        $path = $gate->scope($scope)['value'] ?? null;
        $value = $path === null ? null : self::valueAt($path, $command());
        if ($path !== null && $value === null) {
            Log::once("a job in $scope has no integer, string or model at $path, so it is claimed by its UUID");
        }
        if ($found = self::retentionWarning($gate->scope($scope), $job->getConnectionName())) {
            Log::once("scopes.$scope.$found; increase unique_for");
        }
        $id = self::key($payload['oncegate'] ?? self::firstTry($payload) ?? $payload['uuid'] ?? null);
        $key = self::key($value) ?? $id;
        $name = substr(preg_replace('/[^ -~]/', '?', (string) $job->resolveName()), 0, 256);

        if ($key === null) {
            return null;
        }

        return new self($scope, $key, $id, $name, strlen((string) $value) > 2048 ? null : $value);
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

    /** Returns the subject for this job's update of its batch counter. */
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

    /** Encodes a value as a unique key in visible ASCII. Returns null if the value is empty or unsupported. */
    private static function key(mixed $value): ?string
    {
        if (!is_int($value) && !is_string($value) || $value === '') {
            return null;
        }
        $key = str_replace('%2F', '/', rawurlencode((string) $value));

        return strlen($key) > 512 ? 'sha256=' . hash('sha256', $key) : $key;
    }

    private static function valueAt(string $path, object $command): int|string|null
    {
        $value = $command instanceof CallQueuedListener ? $command->data[0] ?? null : $command;
        foreach (explode('.', $path) as $name) {
            $value = match (true) {
                $value instanceof Model => $value->getAttribute($name),
                is_array($value) => $value[$name] ?? null,
                is_object($value) => self::property($value, $name),
                default => null,
            };
        }
        $value = $value instanceof Model ? $value->getKey() : $value;

        return match (true) {
            $value === '' => null,
            is_int($value), is_string($value) => $value,
            $value instanceof \BackedEnum => $value->value,
            $value instanceof \Stringable => (string) $value,
            default => null,
        };
    }

    /** Reads a property regardless of its visibility, including private properties of parent classes. */
    private static function property(object $object, string $name): mixed
    {
        foreach (array_reverse(get_mangled_object_vars($object), true) as $mangled => $value) {
            if (str_ends_with("\0$mangled", "\0$name")) {
                return $value;
            }
        }

        return null;
    }
}
