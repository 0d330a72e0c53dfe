<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use Closure;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Steps\Steps;

/** Decides which of the handler's statements are changes. */
final class ChangeDetector
{
    /** The changes that a commit on the marker's connection would save. */
    public PendingWrites $pending;

    /** @var list<string> The ignored tables that the handler has not read, in lower case. */
    private array $ignored = [];
    private ?Step $purpose = null;

    /** @param list<string> $ignoredTables names with or without the connection's table prefix */
    public function __construct(array $ignoredTables, string $prefix, Steps $steps)
    {
        foreach (preg_replace('/^.*\./', '', $ignoredTables) as $table) {
            array_push($this->ignored, strtolower($table), strtolower($prefix . $table));
        }
        $this->pending = new PendingWrites($steps);
    }

    /**
     * Stops ignoring the tables that $sql reads. A handler that reads its log may use it to skip duplicates, and
     * would then skip a retry because of the failed attempt's row.
     */
    public function noteReads(Sql $sql): void
    {
        $this->ignored = array_values(array_filter($this->ignored, fn (string $table) => !$sql->reads($table)));
    }

    /** Reports whether $sql is a change if it affects any rows. */
    public function isChange(Sql $sql): bool
    {
        return $this->tablesOf($sql) !== [] && Effects::run() !== null;
    }

    /** @return list<Step> What $sql changes if it affects any rows. */
    public function stepsOf(Sql $sql): array
    {
        if (!$this->isChange($sql)) {
            return [];
        }
        if ($this->purpose !== null) {
            return [$this->purpose];
        }

        return array_map(fn (string $table) => new Step(Step::WRITE, $table, $sql->verb()), $this->tablesOf($sql));
    }

    /** Returns the result of $execute, which runs $sql on the marker's connection, and notes its changes as pending. */
    public function execute(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed
    {
        return $this->pending->execute($pdo, $sql, $this->stepsOf($sql), $execute);
    }

    public function targetsIgnoredTable(Sql $sql): bool
    {
        return array_uintersect($sql->targetTables(), $this->ignored, 'strcasecmp') !== [];
    }

    /** Returns the result of $write, whose change is listed as $purpose, such as a queued job. */
    public function describeAs(Step $purpose, Closure $write): mixed
    {
        $this->purpose = $purpose;
        try {
            return $write();
        } finally {
            $this->purpose = null;
        }
    }

    private function tablesOf(Sql $sql): array
    {
        return array_values(array_unique(array_udiff($sql->targetTables(), $this->ignored, 'strcasecmp')));
    }
}
