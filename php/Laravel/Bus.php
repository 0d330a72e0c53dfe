<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Throwable;

/**
 * Stands between a job's middleware and Laravel's dispatcher, and sees what handle() throws
 * before a middleware can catch it. It implements no contract, since that grows from version to version.
 */
final class Bus
{
    /** @var list<Throwable> a middleware may call handle() more than once */
    public array $thrown = [];

    public function __construct(public object $dispatcher)
    {
    }

    public function __call(string $method, array $arguments): mixed
    {
        try {
            return $this->dispatcher->$method(...$arguments);
        } catch (Throwable $e) {
            throw $this->thrown[] = $e;
        }
    }
}
