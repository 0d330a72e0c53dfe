<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

/** Makes the next job in a chain run once, even if it is dispatched more than once. */
final class Chain
{
    /** @var array{string, string}|null The serialized job that is being dispatched, and its key. */
    private static ?array $next = null;

    /** Dispatches the next job with a key derived from its parent's, because each dispatch gets a new UUID. */
    public static function push(object $command, string $parent, callable $push): void
    {
        // Number the keys (ID/next, ID/next2, ID/next3), so that they stay short in a long chain.
        $key = preg_match('~^(.+/next)(\d*)$~', $parent, $match)
            ? $match[1] . (max(1, (int) $match[2]) + 1)
            : "$parent/next";
        self::$next = [array_values(self::of($command))[0] ?? '', $key];
        try {
            $push();
        } finally {
            self::$next = null;
        }
    }

    /**
     * Adds the key to the next job's payload, as a Queue::createPayloadUsing() callback. It checks the class,
     * because a model observer may dispatch other jobs in the meantime.
     */
    public static function payload(?string $connection, mixed $queue, array $payload): array
    {
        $job = self::$next && is_array($payload['data']) ? $payload['data']['command'] ?? null : null;
        if (!is_object($job)) {
            return [];
        }
        [$serialized, $key] = self::$next;
        if (!str_starts_with($serialized, sprintf('O:%d:"%s"', strlen($job::class), $job::class))) {
            return [];
        }
        self::$next = null;

        return ['oncegate' => $key];
    }

    public static function of(object $command): array
    {
        return method_exists($command, 'dispatchNextJobInChain') ? $command->chained ?? [] : [];
    }

    /**
     * Returns the response to store in the claim. If handle() changed the chain, for example with
     * prependToChain(), this is the new chain. It is encrypted because its jobs may require that.
     */
    public static function save(object $command, array $before, ?string $id): string
    {
        return self::of($command) === $before ? '' : "chain of $id: " . encrypt(self::of($command));
    }

    /** Restores the changes that the successful run made to the chain. */
    public static function restore(object $command, array $claim, ?string $id): void
    {
        if ($claim['response_dropped'] ?? false) {
            throw new \RuntimeException(
                'The job is done, but its modified chain was too large for oncegate to store. '
                . 'Check whether the remaining jobs in the chain have run.'
            );
        }
        $prefix = "chain of $id: ";
        if (str_starts_with($claim['response'] ?? '', $prefix)) {
            $command->chained = decrypt(substr($claim['response'], strlen($prefix)));
        }
    }
}
