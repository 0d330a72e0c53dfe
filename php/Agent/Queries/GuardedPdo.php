<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use Closure;
use Oncegate\Agent\Run;
use PDO;
use PDOException;
use PDOStatement;

/** A PDO that passes each statement through the current Run. Without a run, it behaves like the PDO that it wraps. */
final class GuardedPdo extends PDO
{
    /** The number of rows that the latest statement of a Run affected. */
    public int $rowCount = 0;

    /** A copy of the last insert ID after the app's latest statement, because the agent's own SQL can change it. */
    private ?string $insertId = null;
    /** The error mode that the app has switched to. The inner PDO keeps throwing, because the agent relies on that. */
    private ?int $quietMode = null;
    /** The errorInfo() of the app's latest call, if it failed quietly. */
    private ?array $quietError = null;

    /** The parent's constructor is not called, because it would open another connection. */
    private function __construct(public PDO $inner, public ?string $connectionName)
    {
    }

    public static function wrap(PDO $pdo, ?string $connectionName): self
    {
        return $pdo instanceof self ? $pdo : new self($pdo, $connectionName);
    }

    public static function unwrap(PDO $pdo): PDO
    {
        return $pdo instanceof self ? $pdo->inner : $pdo;
    }

    /**
     * Passes $sql through the current Run, if any, and returns the result of $execute, which sends $sql to the
     * database. If the Run emulates a BEGIN, COMMIT or ROLLBACK with a savepoint, $execute is not called and the
     * result is null. $prepared is the statement that $execute runs, if it was prepared.
     */
    public function guard(string $sql, Closure $execute, ?PDOStatement $prepared = null): mixed
    {
        return $this->inAppErrorMode(fn () => $this->passThroughRun($sql, $execute, $prepared));
    }

    /** Returns the result of $call, or false if it fails and the app has turned PDO's exceptions off. */
    private function inAppErrorMode(Closure $call): mixed
    {
        $this->quietError = null;
        try {
            return $call();
        } catch (PDOException $error) {
            // Errors without an errorInfo, such as a commit outside a transaction, are thrown in every mode.
            if ($this->quietMode === null || $error->errorInfo === null) {
                throw $error;
            }
            $this->quietError = $error->errorInfo;
            if ($this->quietMode === PDO::ERRMODE_WARNING) {
                trigger_error($error->getMessage(), E_USER_WARNING);
            }

            return false;
        }
    }

    private function passThroughRun(string $sql, Closure $execute, ?PDOStatement $prepared): mixed
    {
        $run = Run::current();
        if ($run === null || !$run->isWatching()) {
            $this->insertId = null;

            return $execute();
        }
        $insertId = null;
        $result = $run->execute($this, $sql, function () use ($execute, $prepared, &$insertId): mixed {
            $result = $execute();
            $counted = $prepared ?? $result;
            $this->rowCount = $counted instanceof PDOStatement ? $counted->rowCount() : (int) $counted;
            if (in_array($this->inner->getAttribute(PDO::ATTR_DRIVER_NAME), ['mysql', 'sqlite'], true)) {
                $insertId = $this->inner->lastInsertId();
            }

            return $result;
        });
        $this->insertId = $insertId;

        return $result;
    }

    public function prepare(string $query, array $options = []): PDOStatement|false
    {
        $guarded = [PDO::ATTR_STATEMENT_CLASS => [GuardedStatement::class, [$this]]];

        return $this->inAppErrorMode(fn () => $this->inner->prepare($query, $guarded + $options));
    }

    public function exec(string $statement): int|false
    {
        return $this->guard($statement, fn () => $this->inner->exec($statement)) ?? 0;
    }

    public function query(string $query, ?int $fetchMode = null, mixed ...$fetchModeArgs): PDOStatement|false
    {
        return $this->guard($query, fn () => $this->inner->query($query, $fetchMode, ...$fetchModeArgs))
            ?? $this->prepare($query);
    }

    public function beginTransaction(): bool
    {
        return $this->guard('BEGIN', fn () => $this->inner->beginTransaction()) ?? true;
    }

    public function commit(): bool
    {
        return $this->guard('COMMIT', fn () => $this->inner->commit()) ?? true;
    }

    public function rollBack(): bool
    {
        return $this->guard('ROLLBACK', fn () => $this->inner->rollBack()) ?? true;
    }

    /** Reports whether the app itself has begun a transaction. The agent's enclosing transaction does not count. */
    public function inTransaction(): bool
    {
        $run = Run::current();

        return $run?->isOpenOn($this) ? $run->inAppTransaction() : $this->inner->inTransaction();
    }

    public function lastInsertId(?string $name = null): string|false
    {
        // On PostgreSQL, lastInsertId() sends a query. Use guard(), so that a failure of that query does not abort
        // the agent's transaction.
        return $this->insertId ?? $this->guard('SELECT lastval()', fn () => $this->inner->lastInsertId($name));
    }

    public function quote(string $string, int $type = PDO::PARAM_STR): string|false
    {
        return $this->inner->quote($string, $type);
    }

    public function getAttribute(int $attribute): mixed
    {
        if ($attribute === PDO::ATTR_ERRMODE && $this->quietMode !== null) {
            return $this->quietMode;
        }

        return $this->inner->getAttribute($attribute);
    }

    public function setAttribute(int $attribute, mixed $value): bool
    {
        if ($attribute === PDO::ATTR_ERRMODE) {
            $this->quietMode = in_array($value, [PDO::ERRMODE_SILENT, PDO::ERRMODE_WARNING], true) ? $value : null;
            $value = PDO::ERRMODE_EXCEPTION;
        }

        return $this->inner->setAttribute($attribute, $value);
    }

    public function errorCode(): ?string
    {
        return $this->quietError[0] ?? $this->inner->errorCode();
    }

    public function errorInfo(): array
    {
        return $this->quietError ?? $this->inner->errorInfo();
    }

    /** Forwards the methods of specific drivers, such as sqliteCreateFunction(). */
    public function __call(string $method, array $arguments): mixed
    {
        return $this->inner->$method(...$arguments);
    }
}
