<?php

declare(strict_types=1);

namespace Oncegate\Agent\Modes;

use Closure;
use Illuminate\Database\Connection;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Effects\CallStack;
use Oncegate\Agent\Marker\Marker;
use Oncegate\Agent\Queries\Sql;
use Oncegate\Agent\Run;
use PDOException;

/**
 * Makes a Transaction give way when it competes with another request for a lock.
 *
 * The transaction keeps locks that the app alone would have released, so it can cause deadlocks that the app was not
 * written for. The run must be the one to fail, because an event is retried and a page is not. The app must not
 * handle that failure, or it could skip part of its work and still report success.
 */
final class LockWaits
{
    /** How long a run that has locks waits for another one, in seconds. */
    private const WAIT = 0.3;
    /** After an external effect, giving way leaves the event held, so the run waits longer. */
    private const WAIT_AFTER_EFFECT = 5.0;
    private const POLL_MICROSECONDS = 5000;

    private bool $hasLocks;
    /** @var array<string, true> The owner tokens with which the run has tried to take cache locks. */
    private array $owners = [];
    /** @var array<string, float> For each cache lock that another request has, when the run first asked for it. */
    private array $refusedAt = [];

    public function __construct(private Run $run, private Database $db, private Marker $marker)
    {
        $this->hasLocks = !$db->canWaitBeforeWriting();
    }

    /** Runs one of the app's statements and returns its result. A deadlock or lock timeout stops the run. */
    public function execute(Sql $sql, Closure $execute): mixed
    {
        $mayRetry = $this->hasLocks && $this->db->mustPollForLocks() && $sql->failsAsAWhole();
        $deadline = self::now() + $this->longestWait();
        if ($this->hasLocks) {
            $this->run->orExit(fn () => $this->db->limitLockWait($this->longestWait()));
        }
        $this->hasLocks = $this->hasLocks || $sql->takesLocks();
        while (true) {
            try {
                return $execute();
            } catch (PDOException $error) {
                if (!$this->db->isBusy($error)) {
                    throw $error;
                }
            }
            if (!$mayRetry || self::now() >= $deadline || !$this->db->transactionSurvivedError()) {
                $this->run->stop(new GaveWay());
            }
            $this->run->orExit(fn () => $this->marker->verify());
            usleep(self::POLL_MICROSECONDS);
        }
    }

    /**
     * Reports whether another request has a lock of the "database" cache store. Laravel finds that out by inserting
     * the lock's row. In a transaction, even a failed INSERT can lock the row, and its owner could not release it.
     */
    public function cacheLockIsTaken(Connection $connection, string $table, string $name, mixed $owner): bool
    {
        if (!$this->run->covers($connection)) {
            return false;
        }
        $this->owners[$owner] = true;
        $current = $connection->table($table)->where('key', $name)->where('expiration', '>', time())->value('owner');
        if ($current === null || isset($this->owners[$current])) {
            unset($this->refusedAt[$name]);

            return false;
        }
        // The lock's owner may itself be waiting for one of this run's rows, and the database cannot see that deadlock.
        if ($this->isWaitingFor($name) && $this->hasLocks) {
            $this->run->stop(new GaveWay());
        }

        return true;
    }

    /** Reports whether the app waits for a cache lock, as opposed to skipping some work because the lock is taken. */
    private function isWaitingFor(string $name): bool
    {
        if (CallStack::includes(['Illuminate\Cache\Lock' => ['block']])) {
            return true;
        }
        $this->refusedAt[$name] ??= self::now();
        $keepsAsking = self::now() - $this->refusedAt[$name] > $this->longestWait();
        $isUniqueJob = str_contains($name, 'laravel_unique_job:');

        return $keepsAsking && !$isUniqueJob;
    }

    private function longestWait(): float
    {
        return $this->marker->isSaved() ? self::WAIT_AFTER_EFFECT : self::WAIT;
    }

    private static function now(): float
    {
        return hrtime(true) / 1e9;
    }
}
