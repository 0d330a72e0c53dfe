<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use Closure;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Steps\Steps;
use PDOException;

/** Follows the writes on one connection until they are committed or rolled back, and then adds them to the Steps. */
final class PendingWrites
{
    /** The savepoint that stands for the start of the app's own transaction. */
    public const APP_TRANSACTION = '';

    /** Whether the database may have committed the writes without the agent learning of it. */
    public bool $mayBeSaved = false;

    /** @var array<string, Step> The writes that a commit would save, by key. A Step in here never changes. */
    private array $writes = [];
    /** @var list<Step> The writes of the statement that has not returned yet. */
    private array $running = [];
    /** @var array<string, array<string, Step>> The value of $writes at each savepoint. */
    private array $savepoints = [];

    public function __construct(private Steps $steps)
    {
    }

    public function isEmpty(): bool
    {
        return $this->writes === [];
    }

    /** @return list<Step> */
    public function all(): array
    {
        return array_values($this->writes);
    }

    /**
     * Returns the result of $execute, which runs $sql.
     *
     * @param list<Step> $writes what the statement changes if it affects any rows
     */
    public function execute(GuardedPdo $pdo, Sql $sql, array $writes, Closure $execute): mixed
    {
        $this->running = $writes;
        try {
            $result = $execute();
        } catch (PDOException $error) {
            if (!$this->mayBeSaved) {
                $this->endRunning(Step::REJECTED, $error);
            }
            throw $error;
        }
        $this->running = [];
        if ($sql->savepointSet() !== null) {
            $this->setSavepoint($sql->savepointSet());
        } elseif ($sql->savepointRestored() !== null) {
            $this->rollBackTo($sql->savepointRestored());
        } elseif ($pdo->rowCount > 0 || !$sql->hasReliableRowCount()) {
            foreach ($writes as $write) {
                $rows = $write->kind === Step::WRITE && count($writes) === 1 ? $pdo->rowCount : 0;
                $key = $write->key();
                $this->writes[$key] = ($this->writes[$key] ?? null)?->plus(1, $rows) ?? $write->plus(0, $rows);
            }
        }

        return $result;
    }

    /**
     * Returns the result of $commit, which sends a COMMIT or calls execute() outside a transaction.
     *
     * @param ?Closure(PDOException): bool $isRejection reports whether an error proves that nothing was saved
     */
    public function commit(Closure $commit, ?Closure $isRejection = null): mixed
    {
        $this->mayBeSaved = true;
        try {
            $result = $commit();
        } catch (PDOException $error) {
            // These classes of SQLSTATE are bad data, a violated constraint, a rollback and bad SQL.
            $isRejection ??= fn () => preg_match('/^(22|23|40|42)/', (string) $error->getCode()) === 1;
            $this->mayBeSaved = !$isRejection($error);
            $this->endRunning($this->mayBeSaved ? Step::UNCERTAIN : Step::REJECTED, $error);
            throw $error;
        }
        $this->end(Step::SAVED);

        return $result;
    }

    /** Notes that the transaction has ended without a confirmed commit. */
    public function discard(): void
    {
        $this->end($this->mayBeSaved ? Step::UNCERTAIN : Step::ROLLED_BACK);
    }

    public function setSavepoint(string $name): void
    {
        $this->savepoints[$name] = $this->writes;
    }

    public function rollBackTo(string $name): void
    {
        $kept = $this->savepoints[$name] ?? $this->writes;
        foreach ($this->writes as $key => $write) {
            $undone = isset($kept[$key]) ? $write->plus(-$kept[$key]->times, -$kept[$key]->rows) : $write;
            if ($undone->times > 0) {
                $this->steps->end($undone, Step::ROLLED_BACK);
            }
        }
        $this->writes = $kept;
    }

    public function changedSince(string $savepoint): bool
    {
        return $this->writes !== ($this->savepoints[$savepoint] ?? []);
    }

    private function endRunning(string $result, PDOException $error): void
    {
        foreach (array_splice($this->running, 0) as $write) {
            $this->steps->end($write, $result, "SQLSTATE {$error->getCode()}");
        }
    }

    private function end(string $result): void
    {
        foreach ([...$this->all(), ...$this->running] as $write) {
            $this->steps->end($write, $result);
        }
        $this->writes = [];
        $this->running = [];
        $this->savepoints = [];
        $this->mayBeSaved = false;
    }
}
