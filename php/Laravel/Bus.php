<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Queue\Job;
use Throwable;

/**
 * Stands between a job's middleware and Laravel's dispatcher, and sees how handle() ends
 * before a middleware can change that. It implements no contract, since that grows from version to version.
 */
final class Bus
{
    /** @var list<Throwable> a middleware may call handle() more than once */
    public array $thrown = [];

    /** handle() has returned, and had neither released nor failed the job. */
    public bool $returned = false;

    public function __construct(public object $dispatcher, private Job $job)
    {
    }

    public function __call(string $method, array $arguments): mixed
    {
        try {
            $result = $this->dispatcher->$method(...$arguments);
        } catch (Throwable $e) {
            throw $this->thrown[] = $e;
        }
        if ($method === 'dispatchNow' && ! $this->job->isReleased() && ! $this->job->hasFailed()) {
            $this->returned = true;
        }

        return $result;
    }
}
