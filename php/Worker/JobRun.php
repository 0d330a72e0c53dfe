<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use ErrorException;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Marker\Markers;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use Throwable;

/**
 * Runs one attempt under the agent, and reports the outcome to oncegate.
 *
 * oncegate cannot read a job's marker. After a crash it grants another attempt, which reads the marker and runs
 * the work only if there is none.
 */
final class JobRun
{
    /** Maps the error codes of an Outcome to messages. Doctor splits each message at "; " into problem and advice. */
    public const ERRORS = [
        'missing_table' => 'the table oncegate_markers is missing and could not be created; '
            . "allow the app's database user to create it",
        'database_unreachable' => 'the table oncegate_markers cannot be used; '
            . "check that the database is up and that the app's database user may write to the table",
        'cannot_give_way' => 'agent: transaction could make pages fail with deadlocks on this MySQL server; '
            . 'use agent: track, or see docs/reference/agent.md#mysql',
        'single_writer' => 'agent: transaction is not safe on SQLite, because a job would lock the whole database; '
            . 'use agent: track',
        'doctrine' => 'the agent cannot see the writes of laravel-doctrine/orm; set agent: off',
        'unsupported_database' => 'the default database connection cannot be used; '
            . 'it must be PostgreSQL, MariaDB, MySQL or SQLite, with no transaction open before the job starts',
    ];

    /** The largest response that oncegate stores, in bytes. */
    private const MAX_RESPONSE = 65536;

    private static ?self $running = null;

    private static bool $triedToInstall = false;

    private static bool $checkedDatabase = false;

    /** The marker's latest known state. */
    public Outcome $outcome;

    /** Whether run() has called the job's code. */
    public bool $started = false;

    /** Whether the job's code returned normally, but the job was not confirmed as done. */
    public bool $commitFailed = false;

    /** Whether the job was rolled back because it needed a lock. */
    public bool $gaveWay = false;

    private int $pid;

    /** @param array $claim The result of Gate::begin(). It must contain a `ticket`. */
    public function __construct(private Gate $gate, private array $claim)
    {
        $this->outcome = new Outcome(Outcome::ABSENT);
        $this->pid = getmypid();
    }

    /**
     * Creates the marker table before the worker's first claim. If a job were killed before it existed, it would
     * seem to have been dropped, and the job would be held. The job's own run reports any error.
     */
    public static function installOnce(): void
    {
        if (!self::$triedToInstall) {
            self::$triedToInstall = true;
            Markers::operate(app(), Ticket::fromArray(['operation' => Ticket::INSTALL, 'mode' => Ticket::TRACK]));
        }
    }

    /**
     * Exits if the app's database is unsafe for transactions, so that the jobs stay in their queue untouched. It checks
     * only once. If the database is down then, the check in each job's own run still applies.
     */
    public static function requireTransactions(): void
    {
        if (self::$checkedDatabase) {
            return;
        }
        self::$checkedDatabase = true;
        $ticket = Ticket::fromArray(['mode' => Ticket::TRANSACTION]);
        $unsafe = rescue(fn () => Database::of(app())->checkMode($ticket), report: false);
        if ($unsafe !== null) {
            Log::fatal(self::ERRORS[$unsafe->error]);
        }
    }

    /** Rolls back the running job's transaction, if any, and settles its claim. The process must end afterwards. */
    public static function abort(?Throwable $cause): void
    {
        $attempt = self::$running;
        // A process that the job has forked must not end its parent's transaction.
        if ($attempt?->pid === getmypid()) {
            $attempt->end(fn (Run $run) => $run->rollBack($cause));
            $attempt->settleFailure('the worker stopped during the job');
        }
    }

    /**
     * Rolls back and settles a job that ended with exit() or a fatal error. If the claim were left unsettled, the
     * job's next attempt would have to wait for app_limit.
     */
    public static function atShutdown(): void
    {
        $error = error_get_last();
        $fatal = ($error['type'] ?? 0) & (E_ERROR | E_COMPILE_ERROR);
        self::abort($fatal ? new ErrorException(filename: $error['file'], line: $error['line']) : null);
    }

    /** Looks for the job's marker. Returns true only if there is none and no other attempt is writing one. */
    public function mayRun(): bool
    {
        $this->outcome = $this->gate->withTimeoutPaused(fn () => $this->operate(Ticket::QUERY));

        return $this->is(Outcome::ABSENT);
    }

    /**
     * Calls $work in a Run, and sets $this->outcome. If $work throws, its uncommitted writes are rolled
     * back. $work is not called if the Run cannot begin, for example because the job already has a marker.
     *
     * @param callable(): ?string $work Returns the claim's response, or null to commit but allow another run.
     */
    public function run(callable $work): void
    {
        $begun = $this->gate->withTimeoutPaused(fn () => Run::begin(app(), Ticket::fromArray($this->claim['ticket'])));
        if ($begun instanceof Outcome) {
            $this->outcome = $begun;

            return;
        }
        self::$running = $this;
        $this->started = true;
        $begun->throwsToGiveWay = true;
        try {
            $response = $work();
        } catch (Throwable $e) {
            $this->end(fn (Run $run) => $run->rollBack($e));
            if ($this->gaveWay) {
                return;
            }

            throw $e;
        }
        $this->end(fn (Run $run) => $response === null ? $run->commitWithoutMarker() : $run->commit($response));
        if (!$this->is(Outcome::COMMITTED) || $this->outcome->earlier) {
            $this->commitFailed = true;
        } elseif ($response === null) {
            $this->outcome = new Outcome(Outcome::ABSENT);
        } else {
            $this->outcome->result = $response;
        }
    }

    /** Returns whether the marker's latest known state is $outcome, such as Outcome::COMMITTED. */
    public function is(string $outcome): bool
    {
        return $this->outcome->outcome === $outcome;
    }

    /** Settles the claim as done. If oncegate asked this worker to prune the markers, it also does that. */
    public function settleDone(Completion $completion): void
    {
        // The outcome's result contains the job's changes to its chain and Context. If it is too large to store in the
        // claim, delay settling until Laravel has dispatched the next job in the chain. If the worker crashes before
        // then, the retry reads the result from the marker.
        $tooLarge = strlen($this->outcome->result) > self::MAX_RESPONSE;
        $completion->done($this->claimWithOutcome(), $tooLarge ? '' : $this->outcome->result, later: $tooLarge);
        if (isset($this->claim['prune_age'])) {
            $retention = (int) $this->claim['prune_age'];
            $this->gate->withTimeoutPaused(fn () => $this->operate(Ticket::PRUNE, ['retention' => $retention]));
        }
    }

    /** Settles the claim as released, or as $otherwise if some attempt may have taken effect. */
    public function settleFailure(string $detail = '', string $otherwise = 'unknown'): void
    {
        if ($this->is(Outcome::ERROR)) {
            Log::line('cannot run the job: ' . (self::ERRORS[$this->outcome->error] ?? 'its claim has expired'));
        }
        $released = $this->is(Outcome::ABSENT) || $this->is(Outcome::ROLLED_BACK) || $this->is(Outcome::ERROR);
        $this->gate->settle($this->claimWithOutcome(), $released ? 'released' : $otherwise, detail: $detail);
    }

    private function claimWithOutcome(): array
    {
        $fields = $this->outcome->toArray();
        unset($fields['message']); // Like the job's payload, it stays in the app.

        return ['agent' => $fields] + $this->claim;
    }

    private function end(callable $commitOrRollBack): void
    {
        $this->gate->withTimeoutPaused(function () use ($commitOrRollBack): void {
            self::$running = null;
            $this->gaveWay = Run::current()->gaveWay();
            $this->outcome = $commitOrRollBack(Run::current());
        });
    }

    private function operate(string $operation, array $fields = []): Outcome
    {
        return Markers::operate(app(), Ticket::fromArray(compact('operation') + $fields + $this->claim['ticket']));
    }
}
