<?php

declare(strict_types=1);

namespace Oncegate\Agent\Steps;

/** One thing that a run did. It contains only names, never values. docs/internals/agent.md describes the fields. */
final class Step
{
    public const WRITE = 'write';
    public const CALL = 'call';
    public const READ = 'read';
    public const MAIL = 'mail';
    public const JOB = 'job';
    /** The step's name is a fixed phrase, such as "wrote to the cache". */
    public const OTHER = 'other';

    public const SAVED = 'saved';
    public const ROLLED_BACK = 'rolled_back';
    public const DONE = 'done';
    public const REJECTED = 'rejected';
    /** A mail did not reach its server. */
    public const NOT_SENT = 'not_sent';
    public const UNCERTAIN = 'uncertain';
    /** A read did not succeed. */
    public const FAILED = 'failed';
    /** The agent sees only the start of such a step. */
    public const STARTED = 'started';

    private const MAX_NAME_BYTES = 100;

    private static int $created = 0;

    /** Sorts steps by when they began. */
    public int $order;
    public string $result = self::UNCERTAIN;
    public string $reason = '';
    /** The name of a write's connection, unless that is the marker's. */
    public string $connection = '';
    public int $rows = 0;
    public int $times = 1;

    private array $place;

    /** Describes a step that the app is about to take. */
    public function __construct(public string $kind, public string $name, public string $verb = '')
    {
        $this->order = ++self::$created;
        $this->name = substr($name, 0, self::MAX_NAME_BYTES);
        $this->place = Source::ofCaller();
    }

    /** Returns a string that is the same for each pass through a loop. */
    public function key(): string
    {
        $what = [$this->kind, $this->verb, $this->name, $this->connection, $this->result, $this->reason];

        return implode("\n", $what + $this->place);
    }

    /** Returns a copy whose counts are increased by the given numbers. */
    public function plus(int $times, int $rows): self
    {
        $sum = clone $this;
        $sum->times += $times;
        $sum->rows += $rows;

        return $sum;
    }

    public function endedAs(string $result, string $reason = ''): self
    {
        $ended = clone $this;
        $ended->result = $result;
        $ended->reason = $reason;

        return $ended;
    }

    public function toArray(): array
    {
        return array_filter([
            'kind' => $this->kind,
            'verb' => $this->verb,
            'name' => $this->name,
            'connection' => $this->connection,
            'result' => $this->result,
            'reason' => $this->reason,
            'rows' => $this->rows,
            'times' => $this->times > 1 ? $this->times : null,
        ]) + $this->place;
    }
}
