<?php

declare(strict_types=1);

namespace Oncegate\Agent\Marker;

use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Report;
use Oncegate\Agent\Protocol\Ticket;

/**
 * Detects that the marker table was dropped or emptied while an event was in doubt.
 *
 * A missing marker proves that an attempt changed nothing only if the table is older than the attempt. One row of
 * the table therefore records when the table was created.
 */
final class TableAge
{
    public const CREATED = 'created';
    private const LOST = 'may have made any change, because oncegate_markers was created or emptied afterwards';

    /** @param array $rows a result of Database::read(), which saves a query if it includes the row CREATED */
    public function __construct(private Database $db, private array $rows = [])
    {
    }

    /** Returns the table's creation time in Unix milliseconds. A table that does not record it counts as new. */
    public function createdAt(): int
    {
        return $this->read(self::CREATED) ?? $this->write(self::CREATED);
    }

    /**
     * Returns the outcome to report if the ticket's event has no marker, or null if no marker can have been lost.
     * Call it outside a transaction.
     */
    public function lostMarker(Ticket $ticket): ?Outcome
    {
        if ($ticket->since === 0 || $this->createdAt() <= $ticket->since) {
            return null;
        }
        // The app's first attempts begin just before the table is created. Record that they ran with this table.
        $ranHere = hash('sha256', "$ticket->marker.$ticket->since");
        if (!$ticket->in_doubt) {
            $this->write($ranHere);
        }
        if ($this->read($ranHere) !== null) {
            return null;
        }

        return new Outcome(Outcome::PARTIAL, earlier: true, report: (new Report())->addDoubt(self::LOST));
    }

    private function read(string $id): ?int
    {
        [, , , , $time] = $this->rows[$id] ?? $this->db->read($id)[$id] ?? null;

        return $time === null ? null : (int) $time;
    }

    /** Inserts a row with the current time, and returns that time. The row has no scope, so it is never pruned. */
    private function write(string $id): int
    {
        $now = (int) (microtime(true) * 1000);
        $sql = $this->db->insertIfAbsent("(id, state, nonce, namespace, scope, event, result, updated_at)
            VALUES (?, 'note', '', '', '', '', ?, {$this->db->now()})");
        $this->db->query($sql, [$id, (string) $now]);

        return $now;
    }
}
