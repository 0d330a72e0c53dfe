<?php

declare(strict_types=1);

namespace Oncegate\Agent\Database;

use Closure;
use Oncegate\Agent\Protocol\Outcome;
use PDOException;

final class Sqlite extends Database
{
    private const SQLITE_BUSY = 5;
    private const SQLITE_CONSTRAINT = 19;

    /** Ignores $idleSeconds, because SQLite has no idle timeout. */
    public function begin(int $idleSeconds): void
    {
        $this->pdo->beginTransaction();
        $this->pdo->exec('SAVEPOINT oncegate');
    }

    public function rollBack(): void
    {
        // SQLite and PDO may disagree on whether a transaction is open, so give both one to end.
        if (!$this->reallyInTransaction()) {
            $this->pdo->exec('BEGIN');
        }
        $this->pdo->inTransaction() ? $this->pdo->rollBack() : $this->pdo->exec('ROLLBACK');
    }

    public function withShortLockWait(Closure $statements): mixed
    {
        $appTimeout = (int) $this->query('PRAGMA busy_timeout')->fetchColumn();
        $this->pdo->exec('PRAGMA busy_timeout = 1000');
        try {
            return $statements();
        } finally {
            $this->pdo->exec("PRAGMA busy_timeout = $appTimeout");
        }
    }

    public function schema(string $columns): array
    {
        [$table, $index] = parent::schema($columns);

        // Use WITHOUT ROWID, so that inserting a marker does not change the app's lastInsertId().
        return ["$table WITHOUT ROWID", $index];
    }

    public function now(): string
    {
        return "CAST(strftime('%s', 'now') AS integer)";
    }

    public function isBusy(PDOException $error): bool
    {
        return ($error->errorInfo[1] ?? null) === self::SQLITE_BUSY;
    }

    /** PDO reports the same code for every kind of constraint, so other violations match too. */
    public function isDuplicate(PDOException $error): bool
    {
        return ($error->errorInfo[1] ?? null) === self::SQLITE_CONSTRAINT;
    }

    public function hasSpareConnections(): bool
    {
        return false;
    }

    public function transactionSurvivedError(): bool
    {
        return $this->reallyInTransaction();
    }

    public function hasTable(): bool
    {
        return (bool) $this->query('SELECT 1 FROM sqlite_master WHERE name = ?', [$this->name])->fetchColumn();
    }

    public function path(): string
    {
        return $this->query('PRAGMA database_list')->fetchColumn(2)
            ?: throw new Unsupported('an SQLite database must be in a file');
    }

    /**
     * A handler would keep SQLite's only write lock. A page that writes while it is reading, in a transaction or over a
     * cursor, cannot wait for that lock and fails at once. See https://sqlite.org/c3ref/busy_handler.html.
     */
    protected function checkLongTransactions(): Outcome
    {
        return Outcome::error('single_writer');
    }

    /** Before PHP 8.4, PDO::inTransaction() does not notice when SQL begins or ends a transaction. */
    private function reallyInTransaction(): bool
    {
        try {
            $this->pdo->exec('BEGIN; ROLLBACK');
        } catch (PDOException) {
            return true;
        }

        return false;
    }
}
