<?php

declare(strict_types=1);

namespace Oncegate\Agent;

use Closure;
use Exception;
use Illuminate\Container\Container;
use Illuminate\Database\Connection;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Effects\CacheLocks;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Effects\OutgoingMessages;
use Oncegate\Agent\Marker\Marker;
use Oncegate\Agent\Marker\Markers;
use Oncegate\Agent\Marker\TableAge;
use Oncegate\Agent\Modes\GaveWay;
use Oncegate\Agent\Modes\LockWaits;
use Oncegate\Agent\Modes\Mode;
use Oncegate\Agent\Modes\Tracker;
use Oncegate\Agent\Modes\Transaction;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Queries\ChangeDetector;
use Oncegate\Agent\Queries\Connections;
use Oncegate\Agent\Queries\GuardedPdo;
use Oncegate\Agent\Queries\OtherTransactions;
use Oncegate\Agent\Queries\PendingWrites;
use Oncegate\Agent\Queries\Sql;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Steps\Steps;
use Throwable;

/**
 * One run of a handler or job. It ensures that the event's Marker is saved whenever one of the run's changes is.
 *
 * The work is done by a Mode. With "agent: track" that is a Tracker. With "agent: transaction" it is a Transaction,
 * until an external effect forces that to commit. A Tracker then follows the rest of the run.
 *
 * If the marker cannot be saved, the run exits PHP. If it threw an exception instead, the app could catch it and go
 * on without a marker. A shutdown function can get the outcome from Run::current()->rollBack().
 */
final class Run
{
    private static ?self $current = null;

    public CacheLocks $cacheLocks;
    public OutgoingMessages $messages;
    public Steps $steps;
    /**
     * Whether GaveWay is thrown instead of exiting PHP, so that a queue worker survives. If the app catches it, each
     * further statement or effect throws it again.
     */
    public bool $throwsToGiveWay = false;

    private Marker $marker;
    private ChangeDetector $changes;
    private OtherTransactions $others;
    private ?Transaction $transaction = null;
    private ?Tracker $tracker = null;
    private ?Throwable $stoppedBy = null;
    private bool $watching = true;

    private function __construct(private Connection $connection, private Database $db, public Ticket $ticket)
    {
        $this->marker = new Marker($db, $ticket);
        $this->steps = $this->marker->steps;
        $this->changes = new ChangeDetector($ticket->ignore_tables, $connection->getTablePrefix(), $this->steps);
        $this->others = new OtherTransactions($this, $this->marker->work, $this->changes);
        $this->cacheLocks = new CacheLocks($this, $this->marker->work);
        $this->messages = new OutgoingMessages($this, $this->marker->work, $this->changes);
    }

    /** Starts a run on the app's default connection. If the handler must not run, it returns the reason instead. */
    public static function begin(Container $app, Ticket $ticket): self|Outcome
    {
        return Markers::connect($app, $ticket, function (Database $db) use ($app, $ticket): self|Outcome {
            $unsafe = $db->checkMode($ticket);
            if ($unsafe !== null) {
                return $unsafe;
            }
            Connections::guard($app);
            $run = new self($app['db']->connection(), $db, $ticket);
            $lost = $ticket->mode === Ticket::TRACK ? null : (new TableAge($db))->lostMarker($ticket);
            $existing = $ticket->mode === Ticket::TRACK ? $run->marker->find() : $run->marker->acquire();
            if ($existing !== null) {
                $existing->earlier = $existing->outcome !== Outcome::BUSY;

                return $existing;
            }
            if ($lost !== null) {
                $db->rollBack();

                return $lost;
            }
            // A transaction has inserted its marker by now. If oncegate finds no marker after the deadline, it can
            // therefore be sure that this attempt will change nothing. Tracker checks again after its own insert.
            if ($ticket->hasExpired() || $run->marker->isCanceled()) {
                $db->rollBack();

                return Outcome::error('expired_ticket');
            }
            if ($ticket->mode !== Ticket::TRACK) {
                $run->transaction = new Transaction($run, $run->connection, $db, $run->marker, $run->changes);
            }
            self::$current = $run;
            Effects::checkHooks();

            return $run;
        });
    }

    public static function current(): ?self
    {
        return self::$current;
    }

    /** Marks the event as done and commits. Later runs of the event receive $result in their Outcome. */
    public function commit(string $result = ''): Outcome
    {
        return $this->succeed($result);
    }

    /** Commits the app's writes but lets the event run again, as a job that releases itself expects. */
    public function commitWithoutMarker(): Outcome
    {
        return $this->succeed(null);
    }

    /** Ends a failed run. It rolls back the uncommitted writes, and reports whether the event has taken effect. */
    public function rollBack(?Throwable $cause = null): Outcome
    {
        try {
            $this->pushFromOpenTransaction();
        } catch (Throwable $error) {
            $cause ??= $error;
        }
        $this->end();
        try {
            $this->connection->rollBack(0);
            $this->db->rollBack();
        } catch (Throwable) {
            $this->connection->disconnect();
        }
        $this->changes->pending->discard();
        $this->others->discardWrites();
        $this->cacheLocks->listRemaining();
        $this->steps->fail($this->stoppedBy ?? $cause);
        $this->tracker()->fail($this->hasWorked());
        $outcome = $this->marker->outcomeOfFailure();
        if ($outcome->outcome === Outcome::ROLLED_BACK && Effects::hooksAreIncomplete()) {
            $outcome->outcome = Outcome::PARTIAL;
        }
        $outcome->failed_send = $outcome->outcome === Outcome::ROLLED_BACK && $this->messages->anyFailed;

        return $outcome->causedBy($this->stoppedBy ?? $cause);
    }

    /**
     * Durably records that the run is about to do something that a rollback cannot undo. $name is a phrase such as
     * "changed a file", unless $kind is another of Step's kinds.
     */
    public function beforeExternalEffect(string $name, string $kind = Step::OTHER): void
    {
        $step = new Step($kind, $name);
        $this->startWork($step);
        $this->steps->end($step, Step::STARTED);
    }

    /** Like beforeExternalEffect(), but leaves it to the caller to record the result of $step. */
    public function startWork(Step $step): void
    {
        $this->saveMarker($step);
        $this->marker->work->add();
    }

    /** Like startWork(), but also leaves it to the caller to count $step as work. */
    public function saveMarker(Step $step): void
    {
        $this->steps->start($step);
        $this->orExit(fn () => $this->mode()->beforeExternalEffect());
    }

    /**
     * Runs one of the app's SQL statements, on any connection, after checking whether it is an external effect.
     * GuardedPdo::guard() describes $execute and the result.
     */
    public function execute(GuardedPdo $pdo, string $statement, Closure $execute): mixed
    {
        $this->transaction?->detectImplicitEnd();
        Effects::checkHooks();

        $sql = Sql::on($pdo, $statement);
        $this->changes->noteReads($sql);
        $this->exitIfStopped();
        $effect = $this->mode()->externalEffectOf($sql, $pdo);
        if ($effect !== null && $effect !== Effects::OTHER_CONNECTION) {
            Effects::run()?->beforeExternalEffect($effect);
        }
        if (!$this->mode()->follows($pdo)) {
            return $this->others->execute($pdo, $sql, $effect === Effects::OTHER_CONNECTION, $execute);
        }
        $result = $this->mode()->execute($pdo, $sql, $execute);
        if ($this->messages->hasWaitingPushes() && !$this->hidesEarlierWrites()) {
            // To the app, an exception here would be a failed COMMIT, and it might run its transaction again.
            $this->orExit(fn () => $this->messages->pushWaiting());
        }

        return $result;
    }

    /** Reports whether the run's marker is saved. */
    public function hasTakenEffect(): bool
    {
        return $this->marker->isSaved();
    }

    /** Reports whether the run has done something that a retry must not repeat, including uncommitted writes. */
    public function hasWorked(): bool
    {
        return $this->marker->work->remains() || $this->cacheLocks->hasAny() || $this->hasUncommittedWrites();
    }

    public function hasUncommittedWrites(): bool
    {
        return !$this->changes->pending->isEmpty() || $this->others->haveWrites();
    }

    /** Reports whether writes from before the app's open transaction are uncommitted, unlike without the agent. */
    public function hidesEarlierWrites(): bool
    {
        return $this->transaction?->hidesEarlierWrites() ?? false;
    }

    /** Reports whether the app has a transaction open on any connection. */
    public function inAnyTransaction(): bool
    {
        return $this->inAppTransaction() || $this->others->anyIsOpen();
    }

    /** Reports whether the app has a transaction of its own open on the run's connection. */
    public function inAppTransaction(): bool
    {
        return $this->mode()->inAppTransaction();
    }

    public function appTransactionHasChanges(): bool
    {
        return $this->inAppTransaction() && $this->changes->pending->changedSince(PendingWrites::APP_TRANSACTION);
    }

    /** Reports whether the app has uncommitted writes, and the run has not been stopped. */
    public function mayStillCommit(): bool
    {
        return $this->stoppedBy === null && $this->appTransactionHasChanges();
    }

    /** Reports whether $connection is the one that the marker is on. */
    public function covers(Connection $connection): bool
    {
        return $connection === $this->connection;
    }

    /** Returns null unless the run's Transaction is open. */
    public function lockWaits(): ?LockWaits
    {
        return $this->transaction?->isOpen() ? $this->transaction->lockWaits : null;
    }

    public function gaveWay(): bool
    {
        return $this->stoppedBy instanceof GaveWay;
    }

    /** Reports whether the run's Transaction is open on $pdo. */
    public function isOpenOn(GuardedPdo $pdo): bool
    {
        return $this->transaction?->follows($pdo) ?? false;
    }

    /** Returns the result of $work, whose statements and effects pass through as if there were no run. */
    public function unwatched(Closure $work): mixed
    {
        $wasWatching = $this->watching;
        $this->watching = false;
        try {
            return $work();
        } finally {
            $this->watching = $wasWatching;
        }
    }

    public function isWatching(): bool
    {
        return $this->watching;
    }

    /** Returns the result of $statements, which runs the agent's own SQL. If it throws, the run stops. */
    public function orExit(Closure $statements, ?Throwable $cause = null): mixed
    {
        $this->exitIfStopped();
        try {
            return $this->unwatched($statements);
        } catch (Exception $error) {
            $this->stop($cause ?? $error);
        }
    }

    /** Exits PHP, or throws GaveWay. The run can then only be rolled back, and its Outcome names $cause. */
    public function stop(Throwable $cause): void
    {
        $this->stoppedBy ??= $cause;
        // Destructors run during the exit, and must not write unnoticed.
        $this->watching = true;
        $reason = $cause instanceof Stopped || $cause instanceof GaveWay
            ? $cause->getMessage()
            : "its database transaction cannot continue (error code {$cause->getCode()}); "
                . "if this happens again, check the database's log";
        error_log("oncegate: stopping the handler or job, because $reason");
        $this->exitIfStopped();
    }

    private function exitIfStopped(): void
    {
        if ($this->throwsToGiveWay && $this->gaveWay()) {
            throw $this->stoppedBy;
        }
        if ($this->stoppedBy !== null) {
            exit(1);
        }
    }

    private function mode(): Mode
    {
        return $this->transaction?->isOpen() ? $this->transaction : $this->tracker();
    }

    private function tracker(): Tracker
    {
        return $this->tracker ??= new Tracker($this, $this->db, $this->marker, $this->changes);
    }

    private function succeed(?string $result): Outcome
    {
        if ($this->stoppedBy !== null) {
            return $this->rollBack();
        }
        try {
            $this->pushFromOpenTransaction();
            // Discard a transaction that the app left open, as the database would when the app disconnects.
            $this->connection->rollBack(0);
            $this->cacheLocks->listRemaining();
            $skipped = $result !== null && $this->ticket->must_work && !$this->mayHaveProgressed();
            $this->unwatched(fn () => $this->mode()->commit($skipped ? null : $result));
        } catch (Throwable $error) {
            // The commit may have succeeded even though its reply was lost. rollBack() reads the marker to find out.
            $this->stoppedBy = $error;

            return $this->rollBack();
        }
        $this->end();
        $outcome = new Outcome($skipped ? Outcome::ROLLED_BACK : Outcome::COMMITTED, report: $this->steps->report());
        $outcome->skipped = $skipped;

        return $outcome;
    }

    /** Is stricter than hasWorked(), which counts a rejected call and any write on another connection, to be safe. */
    private function mayHaveProgressed(): bool
    {
        return $this->hasWorked() && ($this->hasUncommittedWrites() || $this->steps->mayHaveEffect());
    }

    /** Sends the pushes that wait for a transaction that the app has left open. Alone, they would have been sent. */
    private function pushFromOpenTransaction(): void
    {
        if ($this->stoppedBy === null && $this->messages->hasWaitingPushes()) {
            $this->unwatched(function (): void {
                $this->transaction->commitEarlierWrites();
                $this->messages->pushWaiting();
            });
        }
    }

    private function end(): void
    {
        self::$current = null;
        $this->transaction?->end();
    }
}
