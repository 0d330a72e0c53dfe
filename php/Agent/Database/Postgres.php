<?php

declare(strict_types=1);

namespace Oncegate\Agent\Database;

use Closure;
use Oncegate\Agent\Queries\Sql;
use PDOException;
use PDOStatement;

final class Postgres extends Database
{
    private const UNIQUE_VIOLATION = '23505';
    private const SERIALIZATION_FAILURE = '40001';
    private const DEADLOCK_DETECTED = '40P01';
    private const LOCK_NOT_AVAILABLE = '55P03';
    private const IN_FAILED_TRANSACTION = '25P02';

    /** The largest timeout that PostgreSQL accepts. */
    private const MAX_SECONDS = 2_147_483;

    /** A request looks for a deadlock after waiting for one second. This is that time less a margin. */
    private const SECONDS_BEFORE_DETECTION = 0.6;

    private string $appLockTimeout;
    /** Whether another request was waiting for this transaction at the Unix time $checkedAt. */
    private bool $blocksOthers = false;
    private float $checkedAt = 0;
    /** Whether the connection goes through a pooler, such as PgBouncer. */
    private bool $pooled = false;
    /** SQL to send in front of the next query. */
    private string $preamble = '';

    public function locateTableAndRead(string ...$ids): array
    {
        $rows = $this->query(
            'SELECT ' . self::ROW . ", relnamespace::regnamespace, pg_backend_pid()
            FROM pg_class LEFT JOIN $this->table ON id IN " . self::placeholders($ids) . '
            WHERE pg_class.oid = CAST(? AS regclass)',
            [...$ids, $this->table],
        )->fetchAll();
        $this->locateTable(...array_slice($rows[0], -2));

        return $rows[0][0] ? array_column($rows, null, 0) : [];
    }

    public function query(string $sql, array $values = []): PDOStatement
    {
        $sql = $this->preamble . $sql;
        $this->preamble = '';

        return parent::query($sql, $values);
    }

    public function begin(int $idleSeconds): void
    {
        $this->beginShort($idleSeconds);
        [$isolation, $this->appLockTimeout, $schema, $pid] = $this->query(
            "SAVEPOINT oncegate; SELECT current_setting('transaction_isolation'), current_setting('lock_timeout'),
            relnamespace::regnamespace, pg_backend_pid() FROM pg_class WHERE oid = CAST(? AS regclass)",
            [$this->table],
        )->fetch();
        $this->locateTable($schema, $pid);
        $this->readsLatest = $isolation === 'read committed';
        $this->checkedAt = microtime(true);
    }

    public function beginShort(int $idleSeconds): void
    {
        $this->pdo->exec('BEGIN; ' . self::idleLimit($idleSeconds));
    }

    public function limitIdleTime(int $seconds): void
    {
        $this->pdo->exec(self::idleLimit($seconds));
    }

    public function limitIdleTimeWithNextQuery(int $seconds): void
    {
        $this->preamble = self::idleLimit($seconds) . '; ';
    }

    public function hasSpareConnections(): bool
    {
        return !$this->pooled;
    }

    public function beginOnSecondConnection(int $idleSeconds): static
    {
        if (!$this->pooled || !$this->unlessAborted(fn () => $this->idleTimeout())) {
            return parent::beginOnSecondConnection($idleSeconds);
        }
        // A full pool accepts the connection but delays its first statement, and PDO cannot limit that wait. Let the
        // server close the first connection after a second instead. That frees a place in the pool, and makes the
        // last statement here throw.
        $appTimeout = $this->idleTimeout();
        $this->limitIdleTime(1);
        $second = parent::beginOnSecondConnection($idleSeconds);
        $this->query('SET LOCAL idle_in_transaction_session_timeout = ?', [$appTimeout]);

        return $second;
    }

    public function withShortLockWait(Closure $statements): mixed
    {
        $this->pdo->exec("SET LOCAL lock_timeout = '1s'");
        // If $statements throws, the caller rolls back the transaction, which also restores lock_timeout.
        $result = $statements();
        $this->query('SET LOCAL lock_timeout = ?', [$this->appLockTimeout]);

        return $result;
    }

    public function limitLockWait(float $seconds): void
    {
        $this->unlessAborted(function () use ($seconds): void {
            // The request that finds a deadlock is its victim, so do not wait if one may be about to look.
            if (microtime(true) + $seconds > $this->checkedAt + self::SECONDS_BEFORE_DETECTION) {
                $this->checkedAt = microtime(true);
                $this->blocksOthers = (bool) $this->query(
                    'SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))'
                )->fetch();
            }
            // Set it each time, because a rollback to a savepoint restores the previous value.
            $milliseconds = $this->blocksOthers ? 1 : (int) ($seconds * 1000);
            $this->pdo->exec("SET LOCAL lock_timeout = $milliseconds");
        });
    }

    public function now(): string
    {
        return "floor(date_part('epoch', statement_timestamp()))::bigint";
    }

    public function isBusy(PDOException $error): bool
    {
        $codes = [self::LOCK_NOT_AVAILABLE, self::DEADLOCK_DETECTED, self::SERIALIZATION_FAILURE];

        return in_array($error->getCode(), $codes, true);
    }

    public function forAdministrator(array $schema): array
    {
        [$path, $user] = $this->query('SELECT quote_ident(current_schema()), quote_ident(current_user)')->fetch();

        return ["SET search_path = $path", ...$schema, "GRANT SELECT, INSERT, UPDATE, DELETE ON $this->table TO $user"];
    }

    public function hasTable(): bool
    {
        return (bool) $this->query('SELECT to_regclass(?)', [$this->table])->fetchColumn();
    }

    public function abortsOnError(): bool
    {
        return true;
    }

    public function isAborted(PDOException $error): bool
    {
        return $error->getCode() === self::IN_FAILED_TRANSACTION;
    }

    public function isDuplicate(PDOException $error): bool
    {
        return $error->getCode() === self::UNIQUE_VIOLATION;
    }

    public function canCommitAfter(Sql $sql): bool
    {
        return true;
    }

    private function locateTable(string $schema, int|string $serverPid): void
    {
        $this->table = "$schema.{$this->quotedName()}";
        // A pooler gives each client an invented process ID.
        $clientPid = method_exists($this->pdo, 'getPid') ? $this->pdo->getPid() : @$this->pdo->pgsqlGetPid();
        $this->pooled = (int) $serverPid !== $clientPid;
    }

    private static function idleLimit(int $seconds): string
    {
        $timeout = $seconds > 0 ? min($seconds, self::MAX_SECONDS) * 1000 : 'DEFAULT';

        return "SET LOCAL idle_in_transaction_session_timeout = $timeout";
    }

    private function idleTimeout(): string
    {
        return $this->query('SHOW idle_in_transaction_session_timeout')->fetchColumn();
    }
}
