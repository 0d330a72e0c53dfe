<?php

declare(strict_types=1);

namespace Oncegate\Agent\Marker;

use Exception;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Report;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Steps\Steps;
use Oncegate\Agent\Stopped;
use PDOException;
use RuntimeException;

/**
 * One event's row in the marker table.
 *
 * A run inserts the row as "partial", and sets it to "done" when the handler has succeeded. If the handler fails
 * after the row was committed, the row remains "partial", unless the run has left no work and deletes it. The primary
 * key lets only one run of the event have the row at a time.
 *
 * An external effect can come in the middle of the app's own transaction, which the run must not commit. If the row
 * cannot be committed on a second connection either, the run writes a "side record" instead: a second row, or a file
 * on SQLite, that survives a rollback and has the same meaning as a partial marker.
 */
final class Marker
{
    /** Whether this run has committed the row. */
    public bool $hasRow = false;
    public WorkCounter $work;
    public Steps $steps;

    private bool $hasSideRecord = false;
    private int $savedRevision = 0;
    private bool $triedToInsert = false;
    private ?SideFiles $sideFiles;

    public function __construct(private Database $db, private Ticket $ticket)
    {
        $this->steps = new Steps();
        $this->work = new WorkCounter();
        $this->sideFiles = SideFiles::of($db, $ticket);
    }

    /** Returns an SQL condition that matches markers at least $ticket->retention seconds old, or none if that is 0. */
    public static function expired(Database $db, Ticket $ticket): string
    {
        return $ticket->retention > 0 ? "updated_at <= {$db->now()} - $ticket->retention" : '1 = 0';
    }

    /** Reports whether this run has durably recorded that it took effect. */
    public function isSaved(): bool
    {
        return $this->hasRow || $this->hasSideRecord;
    }

    /** Reports whether the saved list of steps lacks something that an operator should see after a kill. */
    public function lacksSteps(): bool
    {
        return $this->savedRevision < $this->steps->revision();
    }

    public function usesSideFiles(): bool
    {
        return $this->sideFiles !== null;
    }

    /**
     * Returns the state of the event's unexpired marker or side record, or null if it has none and none can have been
     * lost. It waits for no other run, and normally sends one query.
     */
    public function find(): ?Outcome
    {
        $id = $this->ticket->marker;
        $rows = $this->db->locateTableAndRead($id, $this->sideRecordId(), TableAge::CREATED);
        $row = $this->stateOf($rows[$id] ?? $rows[$this->sideRecordId()] ?? null);
        $existing = $this->withSideFile($row);
        if ($existing !== null && $this->deleteIfExpired()) {
            $existing = $this->readRow() ?? $this->readSideRecord();
        }

        return $existing ?? (new TableAge($this->db, $rows))->lostMarker($this->ticket);
    }

    /**
     * Begins a transaction, inserts the marker and returns null. If the event has an unexpired marker or side record,
     * it returns that record's state instead. If a database lock blocks the insert, it returns a BUSY outcome. In both
     * cases, it leaves no transaction open.
     */
    public function acquire(): ?Outcome
    {
        $existing = $this->beginAndInsert();
        // Delete an expired marker outside the handler's transaction. Otherwise a rollback would restore the old
        // marker, and the failed attempt would appear to have committed.
        if ($existing?->earlier && $this->deleteIfExpired()) {
            return $this->beginAndInsert();
        }

        return $existing;
    }

    /**
     * Returns the marker's state. It tries an INSERT and rolls it back, because a SELECT cannot see the uncommitted
     * marker of a run in progress.
     */
    public function query(): Outcome
    {
        $existing = $this->acquire();
        if ($existing === null) {
            $this->db->rollBack();
        }

        return $existing ?? new Outcome(Outcome::ABSENT);
    }

    /**
     * Prevents a Transaction from starting, and returns the marker's state. This method commits a row and then queries
     * the marker. The run inserts the marker and then looks for that row. At least one of them sees the other.
     */
    public function cancel(): Outcome
    {
        // Look first, because a run that has already started cannot be canceled.
        $state = $this->query();
        if ($state->outcome !== Outcome::ABSENT) {
            return $state;
        }
        $this->insert($this->db, self::cancellationId($this->ticket->cancels), new Report());

        return $this->query();
    }

    /** Reports whether cancel() was called for this run. Call it after acquire(). */
    public function isCanceled(): bool
    {
        return $this->ticket->mode === Ticket::TRANSACTION
            && $this->readLatest(self::cancellationId($this->ticket->nonce)) !== null;
    }

    /** Returns the outcome of this run after it has failed and rolled back. */
    public function outcomeOfFailure(): Outcome
    {
        $found = $this->triedToInsert ? $this->queryAfterFailure() : new Outcome(Outcome::ABSENT);
        $exists = in_array($found->outcome, [Outcome::COMMITTED, Outcome::PARTIAL], true);
        if ($exists && !$found->earlier && !$this->isSaved()) {
            $this->committed(); // The reply to a COMMIT was lost.
        }

        return match (true) {
            $found->outcome === Outcome::COMMITTED => $found,
            $this->isSaved() => new Outcome(Outcome::PARTIAL, report: $this->steps->report()),
            $found->outcome === Outcome::ABSENT => new Outcome(Outcome::ROLLED_BACK, report: $this->steps->report()),
            default => $found,
        };
    }

    /** Throws if the marker that this run inserted no longer exists, which means that it was rolled back. */
    public function verify(): void
    {
        if ($this->read($this->db, $this->ticket->marker)?->earlier !== false) {
            throw new RuntimeException('the marker was rolled back');
        }
    }

    /**
     * Inserts the partial row in $db's open transaction. Call committed() after the commit.
     *
     * @param list<Step> $saving the writes that the transaction will commit
     * @throws Stopped if the run is late, or another run came first
     */
    public function claim(Database $db, array $saving = []): void
    {
        if (!$this->insert($db, $this->ticket->marker, $this->steps->report($saving))) {
            throw Stopped::overtaken();
        }
        $this->checkClaim();
    }

    /** Like claim(), but outside a transaction. If it throws after the insert, the run must call withdraw(). */
    public function claimAlone(Database $db): void
    {
        $this->checkClaim();
        if (!$this->insert($db, $this->ticket->marker, $this->steps->report())) {
            throw Stopped::overtaken();
        }
        $this->committed();
        $this->checkClaim();
    }

    /** Deletes this run's row and side record, so that the event can run again. The run must have ended. */
    public function withdraw(Database $db): void
    {
        if ($this->hasRow) {
            $this->delete($db, $this->ticket->marker);
        }
        if ($this->hasSideRecord) {
            $this->deleteSideRecord($db);
        }
        $this->hasRow = false;
        $this->hasSideRecord = false;
    }

    /** Writes the steps to the committed row, or else to the side record's row. */
    public function saveSteps(Database $db): void
    {
        $id = $this->hasRow ? $this->ticket->marker : $this->sideRecordId();
        $values = [$this->steps->report()->toJson(), $id, $this->ticket->nonce];
        $db->query("UPDATE $db->table SET activity = ? WHERE id = ? AND nonce = ?", $values);
        $this->savedRevision = $this->steps->revision();
    }

    /** Updates the row that acquire() inserted. Throws if the row was rolled back. claim() describes $saving. */
    public function setSteps(array $saving): void
    {
        $report = $this->steps->report($saving);
        $this->change($this->db, "UPDATE {$this->db->table} SET activity = ?", [$report->toJson()]);
    }

    /** Sets the row to done with $result, or deletes the row if $result is null. Throws if it was rolled back. */
    public function finish(Database $db, ?string $result, array $saving = []): void
    {
        if ($result === null) {
            $this->change($db, "DELETE FROM $db->table", []);

            return;
        }
        $this->change(
            $db,
            "UPDATE $db->table SET state = 'done', result = ?, activity = ?, updated_at = {$db->now()}",
            [$result, $this->steps->report($saving)->toJson()],
        );
    }

    /** Notes that the row has been committed with the steps so far, which makes a side record unnecessary. */
    public function committed(): void
    {
        $this->hasRow = true;
        $this->savedRevision = $this->steps->revision();
        if ($this->hasSideRecord) {
            $this->hasSideRecord = false;
            $this->deleteSideRecord($this->db);
        }
    }

    /**
     * Does what claim() and a commit would do, while the app's transaction is open on SQLite.
     *
     * This run creates its file and then looks for a row. Another run inserts its row and then looks for a file.
     * This run looks while it has the database's write lock, so at least one of them sees the other.
     */
    public function claimWithSideFile(bool $hasWriteLock): void
    {
        $this->triedToInsert = true;
        if (!$this->sideFiles->create($this->ticket->marker)) {
            throw Stopped::overtaken();
        }
        try {
            if ($hasWriteLock ? $this->readRow() !== null : $this->rowExistsUnderLock()) {
                throw Stopped::overtaken();
            }
            if ($this->ticket->hasExpired()) {
                throw Stopped::late();
            }
            $this->writeSideRecord();
        } catch (Exception $error) {
            $this->deleteSideRecord($this->db);
            throw $error;
        }
    }

    /** Writes the steps to the side record. The run must already have excluded other runs of the event. */
    public function writeSideRecord(): void
    {
        $report = $this->steps->report();
        if ($this->sideFiles !== null) {
            $this->sideFiles->write($this->ticket->marker, $report);
        } elseif (!$this->hasSideRecord) {
            $second = $this->db->beginOnSecondConnection($this->ticket->timeout);
            // Another run's record would not protect this run, because that run may yet delete it.
            if (!$this->insert($second, $this->sideRecordId(), $report)) {
                throw Stopped::overtaken();
            }
            $second->commit();
        } elseif ($this->db->hasSpareConnections()) {
            $this->saveSteps($this->db->connectAgain());
        }
        $this->hasSideRecord = true;
        $this->savedRevision = $this->steps->revision();
    }

    /**
     * Must follow the insert. If oncegate finds no marker after the deadline, it can then be sure that this attempt
     * will never change anything.
     */
    private function checkClaim(): void
    {
        if ($this->sideFiles?->read($this->ticket->marker)?->earlier) {
            throw Stopped::overtaken();
        }
        if (!$this->hasSideRecord && $this->ticket->hasExpired()) {
            throw Stopped::late();
        }
    }

    private function rowExistsUnderLock(): bool
    {
        $second = $this->db->beginOnSecondConnection(0);
        try {
            return !$second->withShortLockWait(fn () => $this->insert($second, $this->ticket->marker, new Report()));
        } finally {
            $second->rollBack();
        }
    }

    private function queryAfterFailure(): Outcome
    {
        // Turn off expiry. Any marker that exists now was written after this run began, and must not be ignored
        // even if the run has lasted longer than the retention period.
        $ticket = clone $this->ticket;
        $ticket->retention = 0;
        try {
            try {
                return (new self($this->db, $ticket))->query();
            } catch (Exception) {
                return (new self($this->db->connectAgain(), $ticket))->query();
            }
        } catch (Exception) {
            return new Outcome(Outcome::BUSY);
        }
    }

    private function deleteSideRecord(Database $db): void
    {
        if ($this->sideFiles !== null) {
            $this->sideFiles->delete($this->ticket->marker);
        } else {
            $this->delete($db, $this->sideRecordId());
        }
    }

    private function delete(Database $db, string $id): void
    {
        $db->query("DELETE FROM $db->table WHERE id = ? AND nonce = ?", [$id, $this->ticket->nonce]);
    }

    private function readSideRecord(): ?Outcome
    {
        if ($this->sideFiles !== null) {
            return $this->sideFiles->read($this->ticket->marker);
        }

        return $this->readLatest($this->sideRecordId());
    }

    private function readLatest(string $id): ?Outcome
    {
        return $this->read($this->db->readsLatest ? $this->db : $this->db->connectAgain(), $id);
    }

    private static function cancellationId(string $nonce): string
    {
        return hash('sha256', "$nonce.canceled");
    }

    private function sideRecordId(): string
    {
        return hash('sha256', "{$this->ticket->marker}.partial");
    }

    private function beginAndInsert(): ?Outcome
    {
        $existing = new Outcome(Outcome::BUSY);
        try {
            $this->db->begin($this->ticket->timeout);
            $insert = fn () => $this->insert($this->db, $this->ticket->marker, new Report());
            if ($this->db->withShortLockWait($insert)) {
                $existing = $this->readSideRecord();
            } else {
                $existing = $this->readRow() ?? $existing;
            }
        } catch (PDOException $error) {
            if (!$this->db->isBusy($error)) {
                throw $error;
            }
        } finally {
            if ($existing !== null) {
                $this->db->rollBack();
            }
        }

        return $existing;
    }

    private function insert(Database $db, string $id, Report $report): bool
    {
        $this->triedToInsert = true;
        $ticket = $this->ticket;
        $sql = $db->insertIfAbsent("(id, state, nonce, namespace, scope, event, activity, updated_at)
            VALUES (?, 'partial', ?, ?, ?, ?, ?, {$db->now()})");
        // PostgreSQL cannot store a NUL character.
        $event = str_replace("\0", '', $ticket->event);

        return $db->query($sql, [$id, $ticket->nonce, $ticket->namespace, $ticket->scope, $event, $report->toJson()])
            ->rowCount() === 1;
    }

    private function readRow(): ?Outcome
    {
        $row = $this->read($this->db, $this->ticket->marker);

        return $row === null ? null : $this->withSideFile($row);
    }

    /** On SQLite, a run's latest effects may be listed only in its side file. */
    private function withSideFile(?Outcome $row): ?Outcome
    {
        $file = $this->sideFiles?->read($this->ticket->marker);
        if ($row?->outcome === Outcome::PARTIAL && !empty($file->report->steps)) {
            $row->report = $file->report;
        }

        return $row ?? $file;
    }

    private function read(Database $db, string $id): ?Outcome
    {
        return $this->stateOf($db->read($id)[$id] ?? null);
    }

    private function stateOf(?array $row): ?Outcome
    {
        if ($row === null) {
            return null;
        }
        [, $state, $nonce, $activity, $result] = $row;

        return new Outcome(
            $state === 'done' ? Outcome::COMMITTED : Outcome::PARTIAL,
            earlier: $nonce !== $this->ticket->nonce,
            report: Report::fromJson((string) $activity),
            result: (string) $result,
        );
    }

    private function change(Database $db, string $sql, array $values): void
    {
        $values = [...$values, $this->ticket->marker, $this->ticket->nonce];
        if ($db->query("$sql WHERE id = ? AND nonce = ?", $values)->rowCount() !== 1) {
            throw new RuntimeException('the marker was rolled back');
        }
    }

    private function deleteIfExpired(): bool
    {
        $deletedFile = $this->sideFiles?->deleteExpired($this->ticket->marker) ?? false;
        $from = "FROM {$this->db->table} WHERE id IN (?, ?) AND " . self::expired($this->db, $this->ticket);
        $ids = [$this->ticket->marker, $this->sideRecordId()];
        // Read first, because even a DELETE that matches nothing can wait for a lock.
        if ($this->db->query("SELECT 1 $from", $ids)->fetch() === false) {
            return $deletedFile;
        }
        $this->db->query("DELETE $from", $ids);

        return true;
    }
}
