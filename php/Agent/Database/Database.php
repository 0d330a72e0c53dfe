<?php

declare(strict_types=1);

namespace Oncegate\Agent\Database;

use Closure;
use Illuminate\Container\Container;
use Illuminate\Database\Connection;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Queries\GuardedPdo;
use Oncegate\Agent\Queries\Sql;
use PDO;
use PDOException;
use PDOStatement;

/** Runs the agent's own SQL on the app's database. There is one subclass for each kind of database. */
abstract class Database
{
    protected const ROW = 'id, state, nonce, activity, result';

    /** The marker table's name. It has the connection's table prefix, so that apps can share a database. */
    public string $name;
    /**
     * The name for use in SQL. It includes the schema, because the handler may switch to another one. On PostgreSQL,
     * begin() or locateTableAndRead() adds the schema.
     */
    public string $table;
    /** Whether reads in the transaction see everything that other connections have committed. */
    public bool $readsLatest = true;

    /** The app's settings for the connection at the start of the run. */
    private mixed $settings;

    final protected function __construct(public PDO $pdo, protected array $config, private Container $app)
    {
        $this->name = preg_replace('/\W/', '_', (string) ($config['prefix'] ?? '')) . 'oncegate_markers';
        $this->table = $this->quotedName();
        $this->settings = $this->currentSettings();
    }

    /** Returns a Database for the app's default connection. Throws Unsupported if the agent cannot use it. */
    public static function of(Container $app): self
    {
        $connection = $app['db']->connection();
        $class = match ($connection instanceof Connection ? $connection->getDriverName() : null) {
            'pgsql' => Postgres::class,
            'mysql', 'mariadb' => MySql::class,
            'sqlite' => Sqlite::class,
            default => throw new Unsupported('its driver must be pgsql, mysql, mariadb or sqlite'),
        };
        if ($connection->getRawPdo() === null) {
            $connection->reconnect();
        }
        $pdo = GuardedPdo::unwrap($connection->getPdo());
        if ($pdo->getAttribute(PDO::ATTR_ERRMODE) !== PDO::ERRMODE_EXCEPTION) {
            throw new Unsupported('its PDO::ATTR_ERRMODE must be PDO::ERRMODE_EXCEPTION');
        }
        if ($pdo->inTransaction() && $connection->transactionLevel() === 0) {
            // inTransaction() can also be true if the connection is broken. The query below then throws a
            // PDOException, so that a broken connection is not mistaken for a transaction that the app left open.
            $pdo->query('SELECT 1');
        }
        if ($pdo->inTransaction() || $connection->transactionLevel() > 0) {
            throw new Unsupported('the app must not leave a transaction open before the handler starts');
        }

        return new $class($pdo, $connection->getConfig(), $app);
    }

    /** Opens another connection to the same database, waiting about a second for the server. */
    public function connectAgain(): static
    {
        $config = $this->config;
        unset($config['options'][PDO::ATTR_PERSISTENT]);
        $config['options'][PDO::ATTR_TIMEOUT] = 1;
        $other = clone $this;
        $connection = $this->app['db.factory']->make($config);
        $other->pdo = GuardedPdo::unwrap($connection->getPdo());
        // Laravel's object refers to itself, so it would keep the connection open until PHP collects garbage.
        $connection->setPdo(null);

        return $other;
    }

    /** Reports whether a second connection can write without waiting for a transaction on this one to end. */
    public function hasSpareConnections(): bool
    {
        return true;
    }

    /** Returns a second connection with a short transaction open. Throws if none is available in about a second. */
    public function beginOnSecondConnection(int $idleSeconds): static
    {
        $second = $this->connectAgain();
        $second->beginShort($idleSeconds);

        return $second;
    }

    /** Reports whether the app has reconnected to the same database, and now writes through $pdo. */
    public function isReplacedBy(GuardedPdo $pdo): bool
    {
        $connection = $this->app['db']->getConnections()[$this->config['name']] ?? null;

        return $connection?->getRawPdo() === $pdo && $this->currentSettings() === $this->settings;
    }

    public function isConnected(): bool
    {
        try {
            $this->unlessAborted(fn () => $this->query('SELECT 1'));
        } catch (PDOException) {
            return false;
        }

        return true;
    }

    /** Reports whether $error proves that a statement saved nothing, as opposed to its reply having been lost. */
    public function isRejection(PDOException $error): bool
    {
        return $this->isConnected();
    }

    /** @return array<string, list<?string>> The marker table's rows with these IDs, by ID, with the columns in ROW. */
    public function read(string ...$ids): array
    {
        $sql = 'SELECT ' . self::ROW . " FROM $this->table WHERE id IN " . self::placeholders($ids);

        return array_column($this->query($sql, $ids)->fetchAll(), null, 0);
    }

    /** Like read(), but also completes $table in the same round trip. */
    public function locateTableAndRead(string ...$ids): array
    {
        return $this->read(...$ids);
    }

    /** Returns a list such as "(?, ?)", with one placeholder for each value. */
    public static function placeholders(array $values): string
    {
        return '(' . implode(', ', array_fill(0, count($values), '?')) . ')';
    }

    /** Calls $write with this Database, outside a transaction, and ensures that its statements are committed. */
    public function autocommit(Closure $write): void
    {
        $write($this);
    }

    public function query(string $sql, array $values = []): PDOStatement
    {
        // On PostgreSQL, an emulated prepared statement saves two round trips and works through PgBouncer. Other
        // drivers ignore the option.
        $statement = $this->pdo->prepare($sql, [PDO::ATTR_EMULATE_PREPARES => true]);
        $statement->setFetchMode(PDO::FETCH_NUM);
        $statement->execute($values);

        return $statement;
    }

    /** Begins a transaction in which a whole handler can run. limitIdleTime() describes $idleSeconds. */
    abstract public function begin(int $idleSeconds): void;

    /** Begins a transaction for a few statements, with the app's own isolation level. */
    public function beginShort(int $idleSeconds): void
    {
        $this->pdo->beginTransaction();
        $this->limitIdleTime($idleSeconds);
    }

    /**
     * Makes PostgreSQL and MySQL end the open transaction after $seconds without a statement. If $seconds is 0, the
     * server's own timeout applies.
     */
    public function limitIdleTime(int $seconds): void
    {
    }

    /** Like limitIdleTime(), but may send the setting together with the next query(), to save a round trip. */
    public function limitIdleTimeWithNextQuery(int $seconds): void
    {
        $this->limitIdleTime($seconds);
    }

    /** Undoes limitIdleTime() after a transaction that did not end with commit() or rollBack(). */
    public function restoreIdleTime(): void
    {
    }

    public function commit(): void
    {
        $this->pdo->commit();
    }

    /** Rolls back the transaction if it is still open. */
    public function rollBack(): void
    {
        if ($this->pdo->inTransaction()) {
            $this->pdo->rollBack();
        }
    }

    /** Sets the savepoint that rollBackToSavepoint() returns to, replacing the previous one. */
    public function moveSavepoint(): void
    {
        $this->pdo->exec('RELEASE SAVEPOINT oncegate; SAVEPOINT oncegate');
    }

    public function rollBackToSavepoint(): void
    {
        $this->pdo->exec('ROLLBACK TO SAVEPOINT oncegate');
    }

    /** Calls $statements with the database's lock timeout set to one second, and returns the result. */
    abstract public function withShortLockWait(Closure $statements): mixed;

    /** Returns an error if the ticket's mode could make the app's other requests fail, and otherwise null. */
    public function checkMode(Ticket $ticket): ?Outcome
    {
        return $ticket->mode === Ticket::TRANSACTION ? $this->checkLongTransactions() : null;
    }

    /** Returns an error if it is unsafe to keep this database's locks for a whole handler. */
    protected function checkLongTransactions(): ?Outcome
    {
        return null;
    }

    /**
     * Makes the transaction's next statement fail within about $seconds if it needs a lock, and before the database
     * could choose another request as the victim of a deadlock.
     */
    public function limitLockWait(float $seconds): void
    {
    }

    /** Reports whether limitLockWait() makes statements fail at once, so that the caller must try them again. */
    public function mustPollForLocks(): bool
    {
        return false;
    }

    /** Reports whether a transaction that has only read blocks no other request, and sees the locks that they free. */
    public function canWaitBeforeWriting(): bool
    {
        return $this->readsLatest;
    }

    /** Returns a statement that inserts $row, written as "(columns) VALUES (...)", unless its primary key exists. */
    public function insertIfAbsent(string $row): string
    {
        return "INSERT INTO $this->table $row ON CONFLICT DO NOTHING";
    }

    /** Returns the statements that create the marker table. */
    public function schema(string $columns): array
    {
        return [
            "CREATE TABLE IF NOT EXISTS $this->table ($columns, result text)",
            "CREATE INDEX IF NOT EXISTS \"{$this->name}_updated_at\" ON $this->table (updated_at)",
        ];
    }

    /** Adds the statements that $schema needs if another database user runs it for the app. */
    public function forAdministrator(array $schema): array
    {
        return $schema;
    }

    /** Returns an SQL expression for the current Unix time. */
    abstract public function now(): string;

    /** Reports whether $error was caused by a concurrent transaction. */
    abstract public function isBusy(PDOException $error): bool;

    abstract public function hasTable(): bool;

    /** Reports whether a failed statement makes the transaction reject all statements until a rollback. */
    public function abortsOnError(): bool
    {
        return false;
    }

    /** Reports whether $error means that the transaction rejects statements because an earlier one failed. */
    public function isAborted(PDOException $error): bool
    {
        return false;
    }

    /** Calls $statements, and returns false if PostgreSQL rejected them because an earlier statement had failed. */
    public function unlessAborted(Closure $statements): bool
    {
        try {
            $statements();
        } catch (PDOException $error) {
            return $this->isAborted($error) ? false : throw $error;
        }

        return true;
    }

    /** Reports whether $error is the violation of a unique index. */
    abstract public function isDuplicate(PDOException $error): bool;

    /** Reports whether a transaction is still open after one of its statements has failed. */
    public function transactionSurvivedError(): bool
    {
        return $this->pdo->inTransaction();
    }

    /** Reports whether a COMMIT can follow $sql before the app has fetched the statement's rows. */
    public function canCommitAfter(Sql $sql): bool
    {
        return !$sql->hasReturningClause();
    }

    public function writesNonTransactionalTable(Sql $sql): bool
    {
        return false;
    }

    protected function quotedName(): string
    {
        return "\"$this->name\"";
    }

    private function currentSettings(): mixed
    {
        return $this->app['config']["database.connections.{$this->config['name']}"];
    }
}
