<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Events\CallQueuedListener;

/** What a job is claimed as. */
final class Subject
{
    /**
     * @param  string  $id  is alike for all copies and retries of one job; it is the key unless a value is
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
     * Returns null for a job that nothing tells from another.
     *
     * @param  callable(): object  $command  is called only where the job's scope names a value
     */
    public static function of(Job $job, callable $command, Gate $gate): ?self
    {
        $payload = $job->payload();
        $scope = Gate::JOBS;
        // A listener's or a mailable's class is the display name; a job may have given itself any.
        foreach ([$payload['data']['commandName'] ?? '', $job->resolveName()] as $class) {
            if ($gate->scope($own = Gate::JOBS."/$class") && $own !== Gate::BATCHES) {
                $scope = $own;
            }
        }
        $path = $gate->scope($scope)['value'] ?? null;
        $value = $path === null ? null : self::valueAt($path, $command());
        if ($path !== null && $value === null) {
            Log::once("a job of $scope has no number, text or model at $path, and is claimed by its UUID");
        }
        if ($found = self::tooShort($gate->scope($scope), $job->getConnectionName())) {
            Log::once("scopes.$scope.$found; make for much longer");
        }
        $id = self::key($payload['oncegate'] ?? self::firstTry($payload) ?? $payload['uuid'] ?? null);
        $key = self::key($value) ?? $id;
        $name = substr(preg_replace('/[^ -~]/', '?', (string) $job->resolveName()), 0, 256);

        return $key === null ? null : new self($scope, $key, $id, $name, strlen((string) $value) > 2048 ? null : $value);
    }

    /** Says so where a scope forgets a value before a job that is done, but not deleted, comes again. */
    public static function tooShort(array $scope, ?string $connection): ?string
    {
        $again = config("queue.connections.$connection.retry_after");

        return isset($scope['for']) && $scope['for'] <= (float) $again
            ? "for is {$scope['for']}s, and retry_after {$again}s: a job whose worker dies before deleting it runs twice" : null;
    }

    /** What the job's step of its batch's counter is claimed as. */
    public function batch(): self
    {
        return new self(Gate::BATCHES, "$this->id/batch", $this->id, $this->name);
    }

    /** Other jobs may have the same claim. */
    public function byValue(): bool
    {
        return $this->key !== $this->id && $this->scope !== Gate::BATCHES;
    }

    public function __toString(): string
    {
        return "$this->scope:$this->key";
    }

    /** Horizon retries under a new UUID, and names the try before: a retry must not walk past a held claim. */
    private static function firstTry(array $payload): mixed
    {
        $id = $payload['retry_of'] ?? null;
        $jobs = 'Laravel\Horizon\Contracts\JobRepository';
        for ($steps = 0; $id !== null && app()->bound($jobs) && $steps < 1000; $steps++) {
            $earlier = json_decode(app($jobs)->findFailed($id)?->payload ?? '{}', true);
            if (! isset($earlier['retry_of'])) {
                break;
            }
            $id = $earlier['retry_of'];
        }

        return $id;
    }

    /** Writes a value in visible ASCII, so that different ones stay different. Never empty. */
    private static function key(mixed $value): ?string
    {
        if (! is_int($value) && ! is_string($value) || $value === '') {
            return null;
        }
        $key = str_replace('%2F', '/', rawurlencode((string) $value));

        return strlen($key) > 512 ? 'sha256='.hash('sha256', $key) : $key;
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

    /** Reads a property whatever its visibility, a parent's private one too. */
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
