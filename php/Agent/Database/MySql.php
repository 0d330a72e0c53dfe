<?php

declare(strict_types=1);

namespace Oncegate\Agent\Database;

use Closure;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Queries\Sql;
use PDO;
use PDOException;
use PDOStatement;

/** Runs the agent's SQL on MySQL or MariaDB. */
final class MySql extends Database
{
    private const DUPLICATE_ENTRY = 1062;
    private const NO_SUCH_TABLE = 1146;
    private const LOCK_WAIT_TIMEOUT = 1205;
    private const DEADLOCK = 1213;
    private const SERVER_GONE = 2006;
    private const SERVER_LOST = 2013;
    private const LOCK_NOWAIT = 3572;

    /** @var array<string, string> A cache of each table's storage engine, such as "InnoDB". */
    private array $engines = [];
    /** The app's innodb_lock_wait_timeout, or null if limitLockWait() has not replaced it. */
    private ?int $appLockWait = null;

    public function query(string $sql, array $values = []): PDOStatement
    {
        // Emulation saves a round trip. PDO does not know the character set, so its quoting is unsafe in some others.
        $appEmulates = (bool) $this->pdo->getAttribute(PDO::ATTR_EMULATE_PREPARES);
        $isUtf8 = str_starts_with($this->config['charset'] ?? 'utf8', 'utf8');
        $this->pdo->setAttribute(PDO::ATTR_EMULATE_PREPARES, $appEmulates || $isUtf8);
        try {
            return parent::query($sql, $values);
        } finally {
            $this->pdo->setAttribute(PDO::ATTR_EMULATE_PREPARES, $appEmulates);
        }
    }

    public function autocommit(Closure $write): void
    {
        $write($this);
        if ($this->pdo->inTransaction()) {
            $this->pdo->commit(); // The app has turned autocommit off.
        }
    }

    public function isRejection(PDOException $error): bool
    {
        // A proxy can report that it has lost the server, and keep the app's connection open.
        $isLost = in_array($error->errorInfo[1] ?? null, [self::SERVER_GONE, self::SERVER_LOST], true);

        return !$isLost && $this->isConnected();
    }

    public function begin(int $idleSeconds): void
    {
        $this->limitIdleTime($idleSeconds);

        // Use READ COMMITTED, unless the app asks for SERIALIZABLE. Under MySQL's default, REPEATABLE READ, a
        // handler that waits for a row lock would go on reading data from before the wait.
        $this->readsLatest = strtoupper($this->config['isolation_level'] ?? '') !== 'SERIALIZABLE';
        if ($this->readsLatest) {
            $this->pdo->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        }
        $this->pdo->beginTransaction();
    }

    public function limitIdleTime(int $seconds): void
    {
        $timeout = $seconds > 0 ? $seconds : '@@wait_timeout';
        $this->pdo->exec("SET @oncegate_wait_timeout = @@wait_timeout, wait_timeout = $timeout");
    }

    public function restoreIdleTime(): void
    {
        $this->pdo->exec(
            'SET wait_timeout = CAST(IFNULL(@oncegate_wait_timeout, @@wait_timeout) AS UNSIGNED),
            @oncegate_wait_timeout = NULL'
        );
    }

    public function commit(): void
    {
        // PDO::commit() would fail if one of the app's statements has already committed implicitly.
        $this->pdo->exec('COMMIT');
        $this->restoreLockWait();
        $this->restoreIdleTime();
    }

    public function rollBack(): void
    {
        $this->pdo->exec('ROLLBACK');
        $this->restoreLockWait();
        $this->restoreIdleTime();
    }

    public function moveSavepoint(): void
    {
        $this->pdo->exec('SAVEPOINT oncegate');
    }

    public function withShortLockWait(Closure $statements): mixed
    {
        $this->pdo->exec('SET @oncegate_lock_wait = @@innodb_lock_wait_timeout, innodb_lock_wait_timeout = 1');
        try {
            return $statements();
        } finally {
            $this->pdo->exec('SET innodb_lock_wait_timeout = @oncegate_lock_wait');
        }
    }

    /**
     * InnoDB detects a deadlock as soon as a statement waits, and rolls back the smaller transaction, which is often a
     * page. On MariaDB a run avoids that by never waiting. MySQL's shortest timeout is one second.
     */
    protected function checkLongTransactions(): ?Outcome
    {
        $canGiveWay = $this->query("SELECT VERSION() LIKE '%MariaDB%' OR NOT @@innodb_deadlock_detect")->fetchColumn();

        return $canGiveWay ? null : Outcome::error('cannot_give_way');
    }

    public function limitLockWait(float $seconds): void
    {
        if ($this->appLockWait === null) {
            $this->appLockWait = (int) $this->query('SELECT @@innodb_lock_wait_timeout')->fetchColumn();
            $this->pdo->exec("SET innodb_lock_wait_timeout = IF(VERSION() LIKE '%MariaDB%', 0, 1)");
        }
    }

    public function mustPollForLocks(): bool
    {
        return true;
    }

    public function insertIfAbsent(string $row): string
    {
        return "INSERT IGNORE INTO $this->table $row";
    }

    public function schema(string $columns): array
    {
        return [
            "CREATE TABLE IF NOT EXISTS $this->table ($columns, result mediumtext, INDEX (updated_at))
            ENGINE InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin",
        ];
    }

    public function forAdministrator(array $schema): array
    {
        preg_match('/^(?<user>.*)@(?<host>.*)$/s', $this->query('SELECT CURRENT_USER()')->fetchColumn(), $match);
        $account = $this->pdo->quote($match['user']) . '@' . $this->pdo->quote($match['host']);

        return [...$schema, "GRANT SELECT, INSERT, UPDATE, DELETE ON $this->table TO $account"];
    }

    public function now(): string
    {
        return 'UNIX_TIMESTAMP()';
    }

    public function isBusy(PDOException $error): bool
    {
        $codes = [self::LOCK_WAIT_TIMEOUT, self::DEADLOCK, self::LOCK_NOWAIT];

        return in_array($error->errorInfo[1] ?? null, $codes, true);
    }

    public function isDuplicate(PDOException $error): bool
    {
        return ($error->errorInfo[1] ?? null) === self::DUPLICATE_ENTRY;
    }

    public function transactionSurvivedError(): bool
    {
        // PDO learns whether a transaction is open only from the reply to a statement that succeeds. On a broken
        // connection, let the app's COMMIT reach PDO and fail.
        return !$this->isConnected() || $this->pdo->inTransaction();
    }

    public function hasTable(): bool
    {
        return match ($this->engine($this->name)) {
            '' => false,
            'InnoDB' => true,
            default => throw new Unsupported(
                "the marker table must use InnoDB; run ALTER TABLE $this->name ENGINE InnoDB"
            ),
        };
    }

    public function writesNonTransactionalTable(Sql $sql): bool
    {
        foreach ($sql->writtenTables() as $table) {
            $this->engines[$table] ??= $this->declaredEngine($table) ?? $this->engine($table);
            if (!in_array($this->engines[$table], ['InnoDB', ''], true)) {
                return true;
            }
        }

        return false;
    }

    protected function quotedName(): string
    {
        return '`' . str_replace('`', '``', $this->config['database']) . "`.`$this->name`";
    }

    private function restoreLockWait(): void
    {
        if ($this->appLockWait !== null) {
            $this->pdo->exec("SET innodb_lock_wait_timeout = $this->appLockWait");
            $this->appLockWait = null;
        }
    }

    /** Returns the storage engine of "table" or "database.table", or an empty string if there is no such table. */
    private function engine(string $table): string
    {
        [$database, $name] = array_pad(explode('.', $table, 2), -2, null);

        return (string) $this->query(
            'SELECT engine FROM information_schema.tables
            WHERE table_schema = IFNULL(?, DATABASE()) AND table_name = ?',
            [$database, $name],
        )->fetchColumn();
    }

    /**
     * Like engine(), but returns null if the table's definition does not tell. It avoids information_schema, because
     * on MySQL a read from there fixes the snapshot of the app's transaction.
     */
    private function declaredEngine(string $table): ?string
    {
        try {
            $definition = $this->query('SHOW CREATE TABLE `' . str_replace('.', '`.`', $table) . '`')->fetchColumn(1);
        } catch (PDOException $error) {
            return ($error->errorInfo[1] ?? null) === self::NO_SUCH_TABLE ? '' : null;
        }

        return preg_match('/^\).*? ENGINE=(\w+)/m', $definition, $match) ? $match[1] : null;
    }
}
