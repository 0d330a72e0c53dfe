<?php

declare(strict_types=1);

namespace Oncegate\Agent\Modes;

use Closure;
use Illuminate\Database\Connection;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Marker\Marker;
use Oncegate\Agent\Queries\ChangeDetector;
use Oncegate\Agent\Queries\GuardedPdo;
use Oncegate\Agent\Queries\PendingWrites;
use Oncegate\Agent\Queries\Sql;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;
use PDO;
use PDOException;

/**
 * Runs a handler or job in one database transaction that also contains the event's Marker.
 *
 * The transaction begins directly on the PDO, so Laravel does not know about it. A transaction that the app begins
 * becomes a savepoint. Before the first external effect, the run commits with a partial marker, and a
 * Tracker takes over. If the effect is in the middle of the app's transaction, that commit waits
 * until the app's transaction ends (see Marker).
 *
 * If the database rolls the transaction back, the run exits PHP. LockWaits deals with deadlocks.
 */
final class Transaction implements Mode
{
    public LockWaits $lockWaits;

    private PDO|Closure|null $appReadPdo;
    private bool $open = true;
    private bool $inAppTransaction = false;
    private bool $appTransactionIsEmpty = true;
    private bool $wroteBeforeAppTransaction = false;
    /** @var array<string, true> The names of the tables that the run may have changed. */
    private array $changedTables = [];

    /** Marker::acquire() must have begun the transaction. */
    public function __construct(
        private Run $run,
        private Connection $connection,
        private Database $db,
        private Marker $marker,
        private ChangeDetector $changes,
    ) {
        $this->lockWaits = new LockWaits($run, $db, $marker);
        // Send reads to the primary database, because a read replica would not see the uncommitted writes.
        $this->appReadPdo = $connection->getRawReadPdo();
        $connection->setReadPdo(null);
    }

    public function commit(?string $result): void
    {
        if ($this->inAppTransaction) {
            $this->rollBackAppTransaction();
        }
        $this->marker->finish($this->db, $result, $this->changes->pending->all());
        $this->commitWrites();
    }

    /** Restores the app's connection when the run ends. */
    public function end(): void
    {
        $this->open = false;
        if ($this->connection->getRawReadPdo() === null) {
            $this->connection->setReadPdo($this->appReadPdo);
        }
    }

    public function beforeExternalEffect(): void
    {
        if (!$this->inAppTransaction) {
            $this->commitPartial();
        } elseif ($this->appTransactionIsEmpty) {
            $this->commitPartial();
            $this->db->pdo->beginTransaction();
        } else {
            $this->recordPartialWithoutCommit();
        }
    }

    /** Reports whether the app's open transaction prevents the commit of writes that came before it. */
    public function hidesEarlierWrites(): bool
    {
        return $this->open && $this->inAppTransaction && $this->wroteBeforeAppTransaction;
    }

    /** Discards the writes of the app's open transaction, and commits those that came before it. */
    public function commitEarlierWrites(): void
    {
        if ($this->hidesEarlierWrites()) {
            $this->rollBackAppTransaction();
            $this->commitPartial();
            $this->db->pdo->beginTransaction(); // Laravel still expects an open transaction.
        }
    }

    /** Reports whether the app has a transaction of its own open inside the run's transaction. */
    public function inAppTransaction(): bool
    {
        return $this->inAppTransaction;
    }

    /** Reports whether the transaction is open. An external effect can commit it before the handler ends. */
    public function isOpen(): bool
    {
        return $this->open;
    }

    public function follows(GuardedPdo $pdo): bool
    {
        return $this->open && $pdo->inner === $this->db->pdo;
    }

    public function execute(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        return match ($sql->transactionControl()) {
            Sql::BEGIN => $this->beginAppTransaction(),
            Sql::COMMIT => $this->endAppTransaction(commit: true),
            Sql::ROLLBACK => $this->endAppTransaction(commit: false),
            null => $this->executeInTransaction($pdo, $sql, $execute),
        };
    }

    public function externalEffectOf(Sql $sql, GuardedPdo $pdo): ?string
    {
        if (!$this->follows($pdo)) {
            return match (true) {
                // The app has reconnected, and its new connection cannot see the run's uncommitted writes. Treat even a
                // read as an external effect, because reporting an effect makes the run commit early.
                $pdo->connectionName === $this->connection->getName() => 'reconnected to the database',
                $sql->mayWrite(), $sql->beginsWithWriteLock() => Effects::OTHER_CONNECTION,
                // This connection may use the same database as the run, and would then miss its uncommitted writes.
                $this->usesChangedTable($sql) => 'read a changed table on another connection',
                default => null,
            };
        }

        return match (true) {
            $sql->transactionControl() !== null => null,
            $this->run->orExit(fn () => $this->db->writesNonTransactionalTable($sql)) => Effects::NOT_INNODB,
            default => $sql->externalEffect(),
        };
    }

    /**
     * Checks whether the app's SQL has ended the transaction, as a schema change or stored procedure can on MySQL.
     * If the marker still exists, the SQL committed, which counts as an external effect. If the marker is gone,
     * the SQL rolled back, and PHP exits so that the app cannot write without a marker.
     */
    public function detectImplicitEnd(): void
    {
        if ($this->open && !$this->db->pdo->inTransaction()) {
            $this->marker->work->add();
            $this->marker->steps->end(new Step(Step::OTHER, 'ran SQL that committed the transaction'), Step::DONE);
            $this->run->orExit(fn () => $this->commitPartial());
        }
    }

    private function usesChangedTable(Sql $sql): bool
    {
        return array_intersect($sql->tableNames(), array_keys($this->changedTables)) !== [];
    }

    private function executeInTransaction(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        if ($sql->mayWrite()) {
            $this->changedTables += array_fill_keys($sql->tableNames(), true);
        }
        $this->appTransactionIsEmpty = false;
        // On PostgreSQL, a failed statement aborts the whole transaction. An app that has not begun a transaction
        // itself expects to continue after an error, so set a savepoint to return to.
        $needsSavepoint = $this->db->abortsOnError() && !$this->inAppTransaction;
        if ($needsSavepoint) {
            $this->run->orExit(fn () => $this->db->moveSavepoint());
        }
        try {
            return $this->changes->execute($pdo, $sql, fn () => $this->lockWaits->execute($sql, $execute));
        } catch (PDOException $error) {
            $recover = fn () => $needsSavepoint ? $this->db->rollBackToSavepoint() : $this->verifyMarker();
            $this->run->orExit($recover, $error);
            throw $error;
        } finally {
            $this->detectImplicitEnd();
        }
    }

    private function beginAppTransaction(): void
    {
        if ($this->inAppTransaction) {
            throw new PDOException('There is already an active transaction');
        }
        $this->run->orExit(fn () => $this->db->moveSavepoint());
        $this->changes->pending->setSavepoint(PendingWrites::APP_TRANSACTION);
        $this->inAppTransaction = true;
        $this->appTransactionIsEmpty = true;
        $this->wroteBeforeAppTransaction = $this->changedTables !== [];
    }

    private function endAppTransaction(bool $commit): void
    {
        if (!$this->inAppTransaction) {
            throw new PDOException('There is no active transaction');
        }
        $this->inAppTransaction = false;
        $this->run->orExit(function () use ($commit): void {
            // Emulate the app's COMMIT or ROLLBACK with a savepoint. On PostgreSQL, a COMMIT that follows a failed
            // statement must roll back, as a real COMMIT would.
            if (!$commit || !$this->db->unlessAborted(fn () => $this->db->moveSavepoint())) {
                $this->rollBackAppTransaction();
            }
            if ($this->marker->isSaved()) {
                $this->commitPartial();
            }
        });
    }

    private function rollBackAppTransaction(): void
    {
        $this->db->rollBackToSavepoint();
        $this->changes->pending->rollBackTo(PendingWrites::APP_TRANSACTION);
    }

    private function commitPartial(): void
    {
        $this->marker->setSteps($this->changes->pending->all());
        $this->commitWrites();
    }

    private function commitWrites(): void
    {
        if (!$this->changes->pending->isEmpty()) {
            $this->marker->work->add();
        }
        $this->changes->pending->commit(fn () => $this->db->commit());
        $this->open = false;
        $this->marker->committed();
    }

    private function recordPartialWithoutCommit(): void
    {
        // Check that the transaction still exists before recording the effect. If the database has rolled it back, as
        // after an idle timeout, the effect will not happen and the event must not become partial.
        $this->verifyMarker();
        if (!$this->marker->isSaved() || $this->marker->lacksSteps()) {
            $this->marker->writeSideRecord();
            // If the transaction was rolled back while the effect was being recorded, another run of the event may have
            // started without seeing that record. Check the marker again to rule this out.
            $this->verifyMarker();
        }
    }

    private function verifyMarker(): void
    {
        // After an error inside the app's own transaction, PostgreSQL rejects every query until the app rolls back.
        // Skip the check then. The marker is safe, because the app rolls back only to a savepoint that follows it.
        $this->db->unlessAborted(fn () => $this->marker->verify());
    }
}
