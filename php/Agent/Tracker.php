<?php

declare(strict_types=1);

namespace Oncegate\Agent;

use Closure;
use Exception;
use Oncegate\Agent\Database\Database;
use PDOException;
use Throwable;

/**
 * Lets the handler run as it would alone, and saves the Marker together with its first change.
 *
 * The marker is inserted just before the COMMIT that saves that change. If it were inserted earlier, a nested
 * rollback could remove it. A write outside the app's own transaction gets a short transaction for this purpose.
 * Before an external effect, the marker is committed alone. Later changes only add to the marker's Activity.
 */
final class Tracker implements Mode
{
    private bool $inAppTransaction;
    /** Whether the previous statement failed in a way that ended the app's transaction, like a deadlock on MySQL. */
    private bool $endedByError = false;
    /** Whether a second connection has written the marker since the app's transaction began. */
    private bool $markerIsNewer = false;
    /** Whether the app has run SQL, such as LOCK TABLES, after which a BEGIN or COMMIT of ours could disturb it. */
    private bool $handsOff = false;
    /** Whether the app's transaction may have taken SQLite's write lock. */
    private bool $hasWriteLock = false;
    /** @var list<Closure(Database): mixed> The inserts that wait to be committed with the marker. */
    private array $items = [];
    private bool $itemsIncludeJob = false;
    /** The items, changes and effects that the marker in the database does not list yet. */
    private Activity $unlisted;

    public function __construct(private Run $run, private Database $db, private Marker $marker, private Writes $writes)
    {
        $this->inAppTransaction = $db->pdo->inTransaction();
        $this->unlisted = new Activity();
    }

    public function externalEffectOf(Sql $sql, GuardedPdo $pdo): ?string
    {
        if (!$this->follows($pdo)) {
            $writes = $sql->untrackableEffect() !== null || !$this->writes->changeOf($sql)->isEmpty();

            // Once another connection has SQLite's write lock, it is too late to save the marker.
            return $writes || $sql->beginsWithWriteLock() ? Effects::OTHER_CONNECTION : null;
        }
        if (!$this->writes->changeOf($sql)->isEmpty() && $this->db->writesNonTransactionalTable($sql)) {
            return Effects::NOT_INNODB;
        }

        return $this->untrackableEffectOf($sql);
    }

    public function execute(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        if (!$this->follows($pdo)) {
            return $execute();
        }
        if ($this->itemsIncludeJob && !$this->inAppTransaction && Effects::run() !== null) {
            $this->run->orExit(fn () => $this->saveMarker());
        }
        if ($this->untrackableEffectOf($sql) !== null && $this->marker->isSaved()) {
            $this->handsOff = true;
            $this->list($this->writes->unsaved); // The statement may commit these writes.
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

    public function beforeExternalEffect(Activity $effect): void
    {
        if ($this->marker->isSaved()) {
            $this->list($effect);
        } elseif ($this->inAppTransaction && $this->marker->usesSideFiles()) {
            $this->marker->claimWithSideFile($effect, $this->hasWriteLock);
        } else {
            $this->unlisted = $this->unlisted->merge($effect);
            $this->saveMarker();
        }
    }

    public function store(Activity $item, Closure $insert): void
    {
        if ($this->inAppTransaction) {
            $this->hasWriteLock = true;
            $this->db->unlessAborted(fn () => $insert($this->db));
            $this->writes->add($item);

            return;
        }
        $this->items[] = $insert;
        $this->unlisted = $this->unlisted->merge($item);
        if ($this->marker->isSaved()) {
            $this->saveMarker();
        }
    }

    /**
     * Delays $insert, which adds a job to the database queue, until the handler's next statement or effect. If the
     * handler does nothing else, the job commits with the done marker, so no crash can leave the event partial.
     * Returns false if the caller must push the job now.
     */
    public function delayJob(Activity $job, Closure $insert): bool
    {
        if ($this->inAppTransaction || $this->marker->isSaved()) {
            return false;
        }
        $this->itemsIncludeJob = true;
        $this->store($job, $insert);

        return true;
    }

    public function inAppTransaction(): bool
    {
        return $this->inAppTransaction;
    }

    /** Reports whether the agent may use the app's connection for a transaction of its own. */
    public function connectionIsIdle(): bool
    {
        return !$this->inAppTransaction && !$this->handsOff;
    }

    public function commit(?string $result): void
    {
        $this->resetConnection();
        try {
            $this->saveMarker(fn (Activity $activity) => $this->marker->finish($result, $activity));
        } catch (Exception $error) {
            $allWorkIsSaved = $this->marker->hasRow && $this->items === [];
            if ($result === null || !$allWorkIsSaved) {
                throw $error;
            }
            error_log('oncegate: the handler or job has finished, but its marker is still partial; check the database');
        }
    }

    /** Saves what a failed run leaves behind. If $keepItems is false, the waiting items are discarded. */
    public function fail(bool $keepItems): void
    {
        $this->resetConnection();
        if (!$keepItems && !$this->marker->isSaved()) {
            $this->items = [];
            $this->unlisted = new Activity();
        }
        if (Effects::hooksAreIncomplete()) {
            $this->unlisted = $this->unlisted->merge(Activity::of(Activity::OTHER, Effects::UNHOOKED));
        }
        if (!$this->unlisted->isEmpty()) {
            $this->attempt(fn () => $this->saveMarker());
        }
    }

    /** Reports whether $pdo is the marker's connection. If the app has reconnected, the marker moves with it. */
    private function follows(GuardedPdo $pdo): bool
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
        $this->endedByError = false;
        if ($this->inAppTransaction && !$this->handsOff) {
            $this->hasWriteLock = $this->hasWriteLock || $sql->targetTables() !== [];
            $result = $execute();
            $this->writes->executed($sql, $pdo->rowCount);

            return $result;
        }
        $change = $this->writes->changeOf($sql);
        if ($this->marker->activity->includes($change)) {
            return $execute();
        }
        if ($this->handsOff || !$this->db->canCommitAfter($sql)) {
            $this->run->orExit(fn () => $this->beforeExternalEffect($change));

            return $execute();
        }

        return $this->executeInShortTransaction($pdo, $sql, $execute);
    }

    /** To the app, a failure of the BEGIN or COMMIT looks like a failure of its statement, as it would alone. */
    private function executeInShortTransaction(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        try {
            $this->db->beginShort($this->run->ticket->timeout);
            $result = $execute();
            $this->writes->executed($sql, $pdo->rowCount);
            $this->commitWrites(fn () => $this->db->commit());

            return $result;
        } catch (Throwable $error) {
            $this->attempt(fn () => $this->db->rollBack());
            throw $error;
        } finally {
            $this->writes->clear();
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
        if ($this->marker->isSaved() && !$this->unlisted->isEmpty()) {
            $this->attempt(fn () => $this->saveMarker());
        }

        return $result;
    }

    private function commitAppTransaction(Closure $commit): mixed
    {
        if ($this->marker->activity->includes($this->writes->unsaved)) {
            return $commit();
        }
        // If PostgreSQL has aborted the transaction, the COMMIT rolls back.
        if (!$this->db->unlessAborted(fn () => $this->db->limitIdleTime($this->run->ticket->timeout))) {
            return $commit();
        }
        try {
            return $this->commitWrites($commit);
        } finally {
            $this->attempt(fn () => $this->db->restoreIdleTime());
        }
    }

    /** Returns the result of $commit, after writing the marker if the open transaction has changed something. */
    private function commitWrites(Closure $commit): mixed
    {
        $changes = $this->writes->unsaved;
        if ($changes->isEmpty()) {
            return $commit();
        }
        if ($this->marker->hasRow && $this->updateCouldConflict()) {
            // If PHP is killed during the commit, it is safer to have listed too much than too little.
            if ($this->inAppTransaction) {
                $this->list($changes);
            }
            $result = $commit();
            $this->list($changes);

            return $result;
        }
        $activity = $this->marker->activity->merge($this->unlisted)->merge($changes);
        $this->run->orExit(fn () => $this->writeMarker($this->db, $activity));
        $result = $commit();
        $this->committed($activity);

        return $result;
    }

    /** Reports whether updating the marker could make the open transaction fail. */
    private function updateCouldConflict(): bool
    {
        return $this->handsOff || $this->db->updateCouldConflict($this->markerIsNewer);
    }

    private function afterError(Sql $sql, PDOException $error): void
    {
        // The agent's own idle timeout may have closed the connection. The app must not catch that and carry on.
        if ($this->run->ticket->hasExpired() && !$this->db->isConnected()) {
            $this->run->stop($error);
        }
        if ($this->inAppTransaction && !$this->db->transactionSurvivedError()) {
            $this->forgetAppTransaction();
            $this->endedByError = $sql->transactionControl() === null;
        }
        // The row may come from a failed attempt. If the handler took it as proof that the event is done, the event
        // would be lost.
        if ($this->writes->targetsIgnoredTable($sql) && $this->db->isDuplicate($error) && Effects::run() !== null) {
            $this->run->beforeExternalEffect('found a duplicate in an ignored table');
            $this->run->stop(Stopped::duplicateInIgnoredTable());
        }
    }

    /** Adds to the activity of a saved marker. If the database cannot be updated now, a later commit updates it. */
    private function list(Activity $more): void
    {
        if ($this->marker->activity->includes($more)) {
            return;
        }
        $this->marker->activity = $this->marker->activity->merge($more);
        $this->unlisted = $this->unlisted->merge($more);
        if ($this->marker->usesSideFiles()) {
            $this->attempt(fn () => $this->marker->writeSideRecord($more));
        } elseif (!$this->inAppTransaction || $this->db->hasSpareConnections()) {
            $this->attempt(fn () => $this->saveMarker());
        }
    }

    /** Commits the marker and the waiting items without any of the app's writes. */
    private function saveMarker(?Closure $beforeCommit = null): void
    {
        $activity = $this->marker->activity->merge($this->unlisted);
        $db = $this->beginOwnTransaction();
        try {
            $this->writeMarker($db, $activity);
            $beforeCommit?->__invoke($activity);
            $db->commit();
        } catch (Exception $error) {
            $this->attempt(fn () => $db->rollBack());
            throw $error;
        }
        $this->committed($activity);
    }

    private function beginOwnTransaction(): Database
    {
        $timeout = $this->run->ticket->timeout;
        if (!$this->connectionIsIdle()) {
            $this->markerIsNewer = $this->inAppTransaction;

            return $this->db->beginOnSecondConnection($timeout);
        }
        try {
            $this->db->beginShort($timeout);
        } catch (PDOException) {
            // The server may have closed the idle connection.
            $this->db->pdo = $this->db->connectAgain()->pdo;
            $this->db->beginShort($timeout);
        }

        return $this->db;
    }

    private function writeMarker(Database $db, Activity $activity): void
    {
        $this->marker->write($db, $activity);
        foreach ($this->items as $insert) {
            $insert($db);
        }
    }

    private function committed(Activity $activity): void
    {
        $this->items = [];
        $this->itemsIncludeJob = false;
        $this->unlisted = new Activity();
        $this->marker->committed($activity);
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
        $this->markerIsNewer = false;
        $this->writes->clear();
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
