<?php

declare(strict_types=1);

namespace Oncegate\Agent\Effects;

use Closure;
use Oncegate\Agent\Marker\WorkCounter;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;

/**
 * Follows the cache locks of a tracked run. A lock is work for as long as the run has it, because a retry that found
 * the lock could skip the event. Hooks in Laravel's lock classes call the method of the same name.
 */
final class CacheLocks
{
    private const RELEASED = "released another request's cache lock";

    /** @var array<string, array<string, Step>> The steps that took the locks that the run has, by lock and owner. */
    private array $owners = [];

    public function __construct(private Run $run, private WorkCounter $work)
    {
    }

    /** Returns null if an operation on $lock must be treated like any other write to the cache. */
    public static function following(string $lock): ?self
    {
        $run = Run::current();
        // A rollback would also undo the release of a lock in the "database" store.
        if (!$run?->isWatching() || $run->ticket->mode !== Ticket::TRACK || $run->inAnyTransaction()) {
            return null;
        }
        // A middleware may release its lock after a failure response, when other actions no longer count.
        $hasLock = !empty($run->cacheLocks->owners[$lock]);

        return $hasLock || Effects::run() !== null ? $run->cacheLocks : null;
    }

    public function acquire(string $lock, string $owner, Closure $acquire): mixed
    {
        $acquired = $this->call($acquire);
        if ($acquired) {
            $this->owners[$lock][$owner] = new Step(Step::OTHER, 'took a cache lock and kept it');
        }
        $this->work->undo();

        return $acquired;
    }

    public function release(string $lock, string $owner, Closure $release): mixed
    {
        $released = $this->call($release);
        // Releasing a lock that another request took remains work.
        if (!$released || isset($this->owners[$lock][$owner])) {
            unset($this->owners[$lock][$owner]);
            $this->work->undo();
        } else {
            $this->run->steps->end(new Step(Step::OTHER, self::RELEASED), Step::DONE);
        }

        return $released;
    }

    public function forceRelease(string $lock, string $owner, Closure $release): mixed
    {
        $result = $this->call($release);
        if (!empty($this->owners[$lock])) {
            unset($this->owners[$lock]);
            $this->work->undo();
        } else {
            $this->run->steps->end(new Step(Step::OTHER, self::RELEASED), Step::DONE);
        }

        return $result;
    }

    public function hasAny(): bool
    {
        return array_filter($this->owners) !== [];
    }

    /** Adds the locks that the run leaves behind to its steps. */
    public function listRemaining(): void
    {
        array_walk_recursive($this->owners, fn (Step $step) => $this->run->steps->end($step, Step::DONE));
    }

    /** Adds one step of work. If $operation throws, the lock's state is unknown, so that step remains. */
    private function call(Closure $operation): mixed
    {
        $step = new Step(Step::OTHER, 'used a cache lock');
        $this->run->startWork($step);
        $result = $this->run->unwatched($operation);
        $this->run->steps->cancel($step);

        return $result;
    }
}
