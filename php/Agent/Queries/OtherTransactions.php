<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use Closure;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Marker\WorkCounter;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;
use PDOException;
use WeakMap;

/** Follows the app's transactions on connections other than the marker's. Their writes are work unless rolled back. */
final class OtherTransactions
{
    /**
     * Whether each open transaction has written. The keys are weak, so that the app can still close a connection,
     * which rolls its transaction back.
     *
     * @var WeakMap<GuardedPdo, bool>
     */
    private WeakMap $written;
    /** @var WeakMap<GuardedPdo, PendingWrites> The steps of each open transaction. */
    private WeakMap $pending;

    public function __construct(private Run $run, private WorkCounter $work, private ChangeDetector $changes)
    {
        $this->written = new WeakMap();
        $this->pending = new WeakMap();
    }

    /** Runs a statement. $writes is whether it may write, or takes SQLite's write lock. */
    public function execute(GuardedPdo $pdo, Sql $sql, bool $writes, Closure $execute): mixed
    {
        if ($sql->transactionControl() !== null) {
            return $this->beginOrEnd($pdo, $sql, $writes, $execute);
        }
        $pending = $this->pending[$pdo] ?? new PendingWrites($this->run->steps);
        if (!$writes || Effects::run() === null) {
            return $pending->execute($pdo, $sql, [], $execute);
        }
        $steps = $this->changes->stepsOf($sql);
        foreach ($steps as $step) {
            $step->connection = $pdo->connectionName ?? 'another connection';
        }
        $write = fn () => $pending->execute($pdo, $sql, $steps, $execute);
        $inTransaction = isset($this->written[$pdo]);
        $isPlainWrite = $steps !== [] && !$this->run->messages->inProgress;
        if ($sql->untrackableEffect() !== null || (!$inTransaction && !$isPlainWrite)) {
            Effects::before(Effects::OTHER_CONNECTION);
            $pending->mayBeSaved = true;

            return $execute();
        }
        $this->saveMarker();
        if (!$inTransaction) {
            $this->work->add();

            return $pending->commit($write);
        }
        $this->written[$pdo] = true;
        $result = $write();
        if (!$pdo->inTransaction()) {
            $this->work->add(); // An earlier error ended the transaction, so this write is saved.
            $pending->mayBeSaved = true;
        }

        return $result;
    }

    public function anyIsOpen(): bool
    {
        return count($this->written) > 0;
    }

    public function haveWrites(): bool
    {
        foreach ($this->written as $hasWritten) {
            if ($hasWritten) {
                return true;
            }
        }

        return false;
    }

    /** Discards the writes that a failed run has left uncommitted, as the end of the request would. */
    public function discardWrites(): void
    {
        foreach ($this->written as $pdo => $hasWritten) {
            if (!$hasWritten) {
                continue;
            }
            try {
                $pdo->inner->rollBack();
                $this->written[$pdo] = false;
                $pdo->inner->beginTransaction(); // Laravel still expects an open transaction.
            } catch (PDOException) {
                // Without a confirmed rollback, the writes remain work.
                $this->pending[$pdo]->mayBeSaved = true;
            }
            $this->pending[$pdo]->discard();
        }
    }

    private function beginOrEnd(GuardedPdo $pdo, Sql $sql, bool $writes, Closure $execute): mixed
    {
        if ($writes && Effects::run() !== null) {
            $this->saveMarker();
        }
        // On MySQL, a second BEGIN also commits.
        if ($sql->transactionControl() !== Sql::ROLLBACK && !empty($this->written[$pdo])) {
            $this->work->add();
        }
        $pending = $this->pending[$pdo] ?? new PendingWrites($this->run->steps);
        $result = $sql->transactionControl() === Sql::ROLLBACK ? $execute() : $pending->commit($execute);
        $pending->discard();
        unset($this->written[$pdo], $this->pending[$pdo]);
        if ($sql->transactionControl() === Sql::BEGIN) {
            $this->written[$pdo] = false;
            $this->pending[$pdo] = $pending;
        }

        return $result;
    }

    /** Saves the marker with a step that stands for the writes until their result is known. */
    private function saveMarker(): void
    {
        $step = new Step(Step::OTHER, Effects::OTHER_CONNECTION);
        $this->run->saveMarker($step);
        $this->run->steps->cancel($step);
    }
}
