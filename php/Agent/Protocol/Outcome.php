<?php

declare(strict_types=1);

namespace Oncegate\Agent\Protocol;

use Throwable;

/** The agent's report on one ticket. */
final class Outcome
{
    /** The handler succeeded, and all its writes are committed. */
    public const COMMITTED = 'committed';
    /** The run saved no change and reached no external effect, so the event can run again. */
    public const ROLLED_BACK = 'rolled_back';
    /** A run saved a change or reached an external effect, and has not succeeded. It may still be running. */
    public const PARTIAL = 'partial';
    /** The marker's state cannot be read yet, usually because a run is in progress. */
    public const BUSY = 'busy';
    /** A query found no marker, and no run that is writing one. */
    public const ABSENT = 'absent';
    /** Installing, pruning or checking the table succeeded. */
    public const OK = 'ok';
    /** Nothing ran, for the reason in $error. */
    public const ERROR = 'error';

    public Report $report;
    /** Whether the handler succeeded without the work that the ticket's must_work requires. */
    public bool $skipped = false;
    /** The statements with which an administrator can create a missing marker table. */
    public ?string $sql = null;
    /** After a successful check or installation, the result of Effects::warning(). */
    public ?string $warning = null;
    /** Whether a mail or a push threw in a run that was rolled back. The server may still have accepted it. */
    public bool $failed_send = false;

    /**
     * @param bool $earlier Whether another run wrote the marker.
     * @param string $result The value that was passed to Run::commit(). toArray() omits it.
     */
    public function __construct(
        public string $outcome,
        public bool $earlier = false,
        ?Report $report = null,
        public ?string $error = null,
        public string $result = '',
    ) {
        $this->report = $report ?? new Report();
    }

    public static function error(string $code): self
    {
        return new self(self::ERROR, error: $code);
    }

    public function causedBy(?Throwable $cause): self
    {
        $this->report->causedBy($cause);

        return $this;
    }

    /** Returns the fields that are sent to oncegate. The report is shortened so that their JSON fits in $maxBytes. */
    public function toArray(int $maxBytes = PHP_INT_MAX): array
    {
        $fields = array_filter(get_object_vars($this));
        unset($fields['result'], $fields['report']);

        return $fields + $this->report->toArray($maxBytes - strlen(json_encode($fields, Key::JSON_FLAGS)));
    }
}
