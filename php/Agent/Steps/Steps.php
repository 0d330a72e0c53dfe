<?php

declare(strict_types=1);

namespace Oncegate\Agent\Steps;

use Oncegate\Agent\Protocol\Report;
use Throwable;

/** Records a run's steps in memory, for the person who has to finish it. */
final class Steps
{
    /** The number of distinct steps from which only failures are recorded, up to twice as many. */
    private const MAX_STEPS = 200;
    /** Limits revision(), and so the number of times that a run updates its marker. */
    private const MAX_NAMES = 20;

    /** @var array<int, Step> The steps whose result is not known yet, by order. */
    private array $open = [];
    /** @var array<string, Step> The other steps, by key. */
    private array $ended = [];
    /** @var array<string, true> */
    private array $names = [];
    /** @var array<string, string> The key of the latest call to each host. */
    private array $lastCalls = [];
    private int $omitted = 0;
    private bool $runHasFailed = false;
    private ?Throwable $cause = null;

    /** Lists $step as uncertain until end() or cancel() is called. */
    public function start(Step $step): void
    {
        $this->open[$step->order] = $step;
        $this->noteName($step);
    }

    public function cancel(Step $step): void
    {
        unset($this->open[$step->order]);
    }

    /** Records the result of $step, which need not have been started. */
    public function end(Step $step, string $result, string $reason = ''): void
    {
        $this->cancel($step);
        if ($result === Step::SAVED) {
            $this->noteName($step);
        }
        $step = $step->endedAs($result, $reason);
        $key = $step->key();
        $limit = $reason === '' ? self::MAX_STEPS : 2 * self::MAX_STEPS;
        if (isset($this->ended[$key])) {
            $this->ended[$key] = $this->ended[$key]->plus($step->times, $step->rows);
        } elseif (count($this->ended) < $limit) {
            $this->ended[$key] = $step;
        } else {
            $this->omitted++;

            return;
        }
        if ($step->kind === Step::CALL && ($this->lastCalls[$step->name] ?? null) !== $key) {
            // A host's last call must be listed last, because it shows whether the app's own retries succeeded.
            $this->lastCalls[$step->name] = $key;
            $this->ended[$key]->order = $step->order;
        }
    }

    /** Notes that the run has failed, so that no more steps will follow. */
    public function fail(?Throwable $cause): void
    {
        $this->runHasFailed = true;
        $this->cause = $cause;
    }

    /** Reports whether any step has changed something, or may have. */
    public function mayHaveEffect(): bool
    {
        $counts = fn (Step $step) => $step->kind !== Step::READ
            && !in_array($step->result, [Step::REJECTED, Step::NOT_SENT, Step::ROLLED_BACK], true);

        return $this->omitted > 0 || array_filter($this->ended + $this->open, $counts) !== [];
    }

    /** Returns a number that grows when the steps have changed enough to be worth saving. A loop adds nothing. */
    public function revision(): int
    {
        return count($this->names) + (int) $this->runHasFailed;
    }

    /** @param list<Step> $saving uncommitted writes that will be committed together with the report */
    public function report(array $saving = []): Report
    {
        $saved = array_map(fn (Step $step) => $step->endedAs(Step::SAVED), $saving);
        $steps = [...array_values($this->ended), ...$this->open, ...$saved];
        usort($steps, fn (Step $a, Step $b) => $a->order <=> $b->order);
        $report = new Report(array_map(fn (Step $step) => $step->toArray(), $steps), $this->omitted);
        $report->at = gmdate('Y-m-d\TH:i:s\Z');
        $report->ended = $this->runHasFailed;

        return $report->causedBy($this->cause);
    }

    private function noteName(Step $step): void
    {
        if (count($this->names) < self::MAX_NAMES) {
            $this->names["$step->kind $step->name"] = true;
        }
    }
}
