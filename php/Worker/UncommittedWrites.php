<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Database\Connection;
use Illuminate\Database\Events\TransactionBeginning;
use Oncegate\Agent\Queries\GuardedPdo;
use Oncegate\Agent\Run;
use PDO;
use WeakMap;

/**
 * Finds out whether a transaction that a job left open has changed rows. Without the agent it asks the database,
 * because Laravel's query events include neither row counts nor statements that use PDO directly.
 */
final class UncommittedWrites
{
    /** A row lock alone takes a transaction ID, and an UPDATE of no rows alone takes the table lock. */
    private const POSTGRES_HAS_WRITTEN = "SELECT txid_current_if_assigned() IS NOT NULL AND EXISTS (
        SELECT 1 FROM pg_locks WHERE pid = pg_backend_pid()
        AND locktype = 'relation' AND mode NOT IN ('AccessShareLock', 'RowShareLock'))";

    /** Whether a job is running. The queue's own transactions are of no interest. */
    public bool $watching = false;

    /** @var WeakMap<PDO, array|null> Each connection's counts of changed rows when its last transaction began. */
    private WeakMap $countsAtBegin;

    public function __construct()
    {
        $this->countsAtBegin = new WeakMap();
    }

    public function onBegin(TransactionBeginning $event): void
    {
        $connection = $event->connection;
        $pdo = self::pdoOf($connection);
        if ($this->watching && $pdo && $connection->transactionLevel() === 1 && !Run::current()?->covers($connection)) {
            $this->countsAtBegin[$pdo] = self::counts($pdo);
        }
    }

    /** Returns false only if the connection's open transaction is known to have changed nothing. */
    public function existOn(Connection $connection): bool
    {
        if (Run::current()?->covers($connection)) {
            return Run::current()->appTransactionHasChanges();
        }
        $pdo = self::pdoOf($connection);
        if ($pdo === null) {
            return true;
        }
        if ($pdo->getAttribute(PDO::ATTR_DRIVER_NAME) === 'pgsql') {
            return (bool) (self::select($pdo, self::POSTGRES_HAS_WRITTEN)[0][0] ?? true);
        }

        return empty($this->countsAtBegin[$pdo]) || $this->countsAtBegin[$pdo] !== self::counts($pdo);
    }

    private static function counts(PDO $pdo): ?array
    {
        return match ($pdo->getAttribute(PDO::ATTR_DRIVER_NAME)) {
            'mysql' => self::select(
                $pdo,
                "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')",
            ),
            'sqlite' => self::select($pdo, 'SELECT total_changes()'),
            default => null,
        };
    }

    private static function select(PDO $pdo, string $query): ?array
    {
        return rescue(fn () => $pdo->query($query)->fetchAll(PDO::FETCH_NUM), null, false);
    }

    private static function pdoOf(Connection $connection): ?PDO
    {
        $pdo = $connection->getRawPdo();

        return $pdo instanceof PDO ? GuardedPdo::unwrap($pdo) : null;
    }
}
