<?php

declare(strict_types=1);

namespace Oncegate\Agent\Modes;

use Closure;
use Exception;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Marker\Marker;
use Oncegate\Agent\Queries\ChangeDetector;
use Oncegate\Agent\Queries\GuardedPdo;
use Oncegate\Agent\Queries\Sql;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Stopped;
use PDOException;
use Throwable;

/**
 * Lets the handler run as it would alone, and saves the Marker together with its first change.
 *
 * The marker is inserted just before the COMMIT that saves that change. If it were inserted earlier, a nested
 * rollback could remove it. A write outside the app's own transaction gets a short transaction for this purpose.
 * Before an external effect, the marker is committed alone. Later writes need no SQL from the agent: they are added
 * to the run's Steps in memory, which are saved before the next external effect and when the run ends.
 */
final class Tracker implements Mode
{
    private bool $inAppTransaction;
    /** Whether the previous statement failed in a way that ended the app's transaction, like a deadlock on MySQL. */
    private bool $endedByError = false;
    /** Whether a statement in the app's transaction has failed, which on PostgreSQL can turn COMMIT into ROLLBACK. */
    private bool $mayBeAborted = false;
    /** Whether the app has run SQL, such as LOCK TABLES, after which a BEGIN or COMMIT of ours could disturb it. */
    private bool $handsOff = false;
    /** Whether the app's transaction may have taken SQLite's write lock. */
    private bool $hasWriteLock = false;

    public function __construct(
        private Run $run,
        private Database $db,
        private Marker $marker,
        private ChangeDetector $changes,
    ) {
        $this->inAppTransaction = $db->pdo->inTransaction();
    }

    public function externalEffectOf(Sql $sql, GuardedPdo $pdo): ?string
    {
        if (!$this->follows($pdo)) {
            $writes = $sql->untrackableEffect() !== null || $this->changes->isChange($sql);

            // Once another connection has SQLite's write lock, it is too late to save the marker.
            return $writes || $sql->beginsWithWriteLock() ? Effects::OTHER_CONNECTION : null;
        }
        if ($this->changes->isChange($sql) && $this->db->writesNonTransactionalTable($sql)) {
            return Effects::NOT_INNODB;
        }

        return $this->untrackableEffectOf($sql);
    }

    public function execute(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        if ($this->untrackableEffectOf($sql) !== null && $this->marker->isSaved()) {
            $this->handsOff = true;
            // The statement may commit the open transaction.
            $this->marker->work->add();
            $this->changes->pending->mayBeSaved = $this->inAppTransaction;
        }
        try {
            return match ($sql->transactionControl()) {
                Sql::BEGIN => $this->beginAppTransaction($sql, $execute),
                Sql::COMMIT => $this->endAppTransaction(fn () => $this->commitAppTransaction($execute)),
                Sql::ROLLBACK => $this->endAppTransaction($execute),
                null => $this->executeStatement($pdo, $sql, $execute),
            };
        } catch (PDOException $error) {
            $this->afterError($sql, $error);
            throw $error;
        }
    }

    public function beforeExternalEffect(): void
    {
        if ($this->marker->isSaved()) {
            $this->saveSteps();

            return;
        }
        if (!$this->inAppTransaction) {
            $this->onIdleConnection(fn (Database $db) => $this->marker->claimAlone($db));
        } elseif ($this->marker->usesSideFiles()) {
            $this->marker->claimWithSideFile($this->hasWriteLock);
        } else {
            $second = $this->db->beginOnSecondConnection($this->run->ticket->timeout);
            $this->claimAndCommit($second);
        }
    }

    public function inAppTransaction(): bool
    {
        return $this->inAppTransaction;
    }

    public function commit(?string $result): void
    {
        $this->resetConnection();
        if (!$this->marker->hasRow) {
            $this->onIdleConnection(fn (Database $db) => $this->finishWithoutRow($db, $result));

            return;
        }
        try {
            $this->onIdleConnection(fn (Database $db) => $this->marker->finish($db, $result));
            $this->marker->committed();
        } catch (Exception $error) {
            if ($result === null) {
                throw $error;
            }
            error_log('oncegate: the handler or job has finished, but its marker is still partial; check the database');
        }
    }

    /** Ends a failed run. It saves the list of what the run did, or deletes the marker if the run left no work. */
    public function fail(bool $hasWorked): void
    {
        $this->resetConnection();
        if (Effects::hooksAreIncomplete()) {
            $this->marker->steps->end(new Step(Step::OTHER, Effects::UNHOOKED), Step::STARTED);
            $this->attempt(fn () => $this->beforeExternalEffect());
        } elseif ($this->marker->isSaved() && $hasWorked) {
            $this->saveSteps();
        } elseif ($this->marker->isSaved()) {
            $this->attempt(fn () => $this->onIdleConnection(fn (Database $db) => $this->marker->withdraw($db)));
        }
    }

    /** If the app has reconnected, the marker moves to its new connection. */
    public function follows(GuardedPdo $pdo): bool
    {
        if ($pdo->inner !== $this->db->pdo && $this->db->isReplacedBy($pdo)) {
            $this->resetConnection();
            $this->db->pdo = $pdo->inner;
        }

        return $pdo->inner === $this->db->pdo;
    }

    private function untrackableEffectOf(Sql $sql): ?string
    {
        // On MySQL, a second BEGIN commits. On SQLite, a SAVEPOINT outside a transaction begins one.
        $isMisplaced = $this->inAppTransaction
            ? $sql->transactionControl() === Sql::BEGIN
            : $sql->savepointSet() !== null;

        return $isMisplaced ? Sql::UNKNOWN_EFFECT : $sql->untrackableEffect();
    }

    private function executeStatement(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        $executeAndNote = fn () => $this->changes->execute($pdo, $sql, $execute);
        $this->endedByError = false;
        if ($this->inAppTransaction && !$this->handsOff) {
            $this->hasWriteLock = $this->hasWriteLock || $sql->targetTables() !== [];

            return $executeAndNote();
        }
        if (!$this->changes->isChange($sql)) {
            return $execute();
        }
        if ($this->handsOff || !$this->db->canCommitAfter($sql)) {
            return $this->executeAsEffect($this->changes->stepsOf($sql), $execute);
        }
        try {
            return $this->marker->hasRow
                ? $this->commitWrites($executeAndNote)
                : $this->executeInShortTransaction($executeAndNote);
        } finally {
            $this->changes->pending->discard();
        }
    }

    /** Runs a write that cannot be committed together with the marker. */
    private function executeAsEffect(array $writes, Closure $execute): mixed
    {
        foreach ($writes as $write) {
            $this->run->startWork($write);
        }
        $result = $execute();
        foreach ($writes as $write) {
            $this->marker->steps->end($write, $this->inAppTransaction ? Step::STARTED : Step::SAVED);
        }

        return $result;
    }

    /** To the app, a failure of the BEGIN or COMMIT looks like a failure of its statement, as it would alone. */
    private function executeInShortTransaction(Closure $execute): mixed
    {
        try {
            $this->db->beginShort($this->run->ticket->timeout);
            $result = $execute();
            if ($this->changes->pending->isEmpty()) {
                $this->db->commit();
            } else {
                $this->commitWithMarker(fn () => $this->db->commit());
            }

            return $result;
        } catch (Throwable $error) {
            $this->attempt(fn () => $this->db->rollBack());
            throw $error;
        }
    }

    private function beginAppTransaction(Sql $sql, Closure $begin): mixed
    {
        $result = $begin();
        $this->inAppTransaction = true;
        $this->endedByError = false;
        $this->hasWriteLock = $sql->beginsWithWriteLock();

        return $result;
    }

    private function endAppTransaction(Closure $end): mixed
    {
        // Alone, PDO would not have noticed that an error ended the transaction, and would accept this statement.
        $result = $this->endedByError ? null : $end();
        $this->forgetAppTransaction();

        return $result;
    }

    private function commitAppTransaction(Closure $commit): mixed
    {
        if ($this->changes->pending->isEmpty() || $this->isAborted()) {
            return $commit();
        }
        if ($this->marker->hasRow) {
            return $this->commitWrites($commit);
        }
        try {
            $this->db->limitIdleTimeWithNextQuery($this->run->ticket->timeout);

            return $this->commitWithMarker($commit);
        } finally {
            $this->attempt(fn () => $this->db->restoreIdleTime());
        }
    }

    private function isAborted(): bool
    {
        return $this->mayBeAborted && !$this->db->unlessAborted(fn () => $this->db->query('SELECT 1'));
    }

    /** Inserts the marker in the open transaction, and returns the result of $commit. */
    private function commitWithMarker(Closure $commit): mixed
    {
        try {
            $this->marker->claim($this->db, $this->changes->pending->all());
        } catch (Exception $error) {
            // On a broken connection, the app's own COMMIT would have failed in the same way.
            if ($error instanceof PDOException && $this->inAppTransaction && !$this->db->isConnected()) {
                throw $error;
            }
            $this->run->stop($error);
        }
        $result = $this->commitWrites($commit);
        $this->marker->committed();

        return $result;
    }

    /** Returns the result of $commit, which is work unless it is rejected or turns out to affect no rows. */
    private function commitWrites(Closure $commit): mixed
    {
        $pending = $this->changes->pending;
        $commitAndCheck = function () use ($commit, $pending): mixed {
            $result = $commit();
            if ($pending->isEmpty()) {
                $this->marker->work->undo();
            }

            return $result;
        };
        $this->marker->work->add();
        try {
            return $pending->commit($commitAndCheck, fn (PDOException $error) => $this->db->isRejection($error));
        } catch (PDOException $error) {
            if (!$pending->mayBeSaved) {
                $this->marker->work->undo();
            }
            throw $error;
        }
    }

    private function afterError(Sql $sql, PDOException $error): void
    {
        // The agent's own idle timeout may have closed the connection. The app must not catch that and carry on.
        if ($this->run->ticket->hasExpired() && !$this->db->isConnected()) {
            $this->run->stop($error);
        }
        $this->mayBeAborted = $this->inAppTransaction && $this->db->abortsOnError();
        if ($this->inAppTransaction && !$this->db->transactionSurvivedError()) {
            $this->forgetAppTransaction();
            $this->endedByError = $sql->transactionControl() === null;
        }
        // The row may come from a failed attempt. If the handler took it as proof that the event is done, the event
        // would be lost.
        if ($this->changes->targetsIgnoredTable($sql) && $this->db->isDuplicate($error) && Effects::run() !== null) {
            $this->run->beforeExternalEffect('found a duplicate in an ignored table');
            $this->run->stop(Stopped::duplicateInIgnoredTable());
        }
    }

    /** Tries to bring the steps in a saved marker up to date. */
    private function saveSteps(): void
    {
        if (!$this->marker->lacksSteps()) {
            return;
        }
        $this->attempt(function (): void {
            if ($this->marker->usesSideFiles()) {
                $this->marker->writeSideRecord();
            } elseif (!$this->inAppTransaction || $this->db->hasSpareConnections()) {
                $this->onIdleConnection(fn (Database $db) => $this->marker->saveSteps($db));
            }
        });
    }

    /** A transaction lets the run check its deadline between the insert and the commit. */
    private function finishWithoutRow(Database $db, ?string $result): void
    {
        $db->beginShort($this->run->ticket->timeout);
        $this->claimAndCommit($db, fn () => $this->marker->finish($db, $result));
    }

    /** Inserts the marker in the agent's own open transaction on $db, and commits it. */
    private function claimAndCommit(Database $db, ?Closure $beforeCommit = null): void
    {
        try {
            $this->marker->claim($db);
            $beforeCommit?->__invoke();
            $db->commit();
        } catch (Exception $error) {
            $this->attempt(fn () => $db->rollBack());
            throw $error;
        }
        $this->marker->committed();
    }

    /** Calls $write with a Database that has no open transaction. $write must be safe to repeat. */
    private function onIdleConnection(Closure $write): void
    {
        if ($this->connectionIsIdle()) {
            try {
                $this->db->autocommit($write);

                return;
            } catch (PDOException $error) {
                // Try another connection, because the server may have closed this one while it was idle.
                if ($this->db->isBusy($error)) {
                    throw $error;
                }
            }
        }
        $this->db->connectAgain()->autocommit($write);
    }

    private function connectionIsIdle(): bool
    {
        return !$this->inAppTransaction && !$this->handsOff;
    }

    /** Discards the app's open transaction, if any, because the app has finished with its connection. */
    private function resetConnection(): void
    {
        if (!$this->connectionIsIdle()) {
            $this->attempt(fn () => $this->db->rollBack());
        }
        $this->forgetAppTransaction();
        $this->handsOff = false;
    }

    private function forgetAppTransaction(): void
    {
        $this->inAppTransaction = false;
        $this->endedByError = false;
        $this->mayBeAborted = false;
        $this->changes->pending->discard();
    }

    /** Runs statements on which the marker's guarantee does not depend, and ignores their failure. */
    private function attempt(Closure $statements): void
    {
        try {
            $this->run->unwatched($statements);
        } catch (Exception) {
            // If the connection is broken, the next statement reports that.
        }
    }
}
