<?php

declare(strict_types=1);

namespace Oncegate\Agent\Marker;

/**
 * Counts the steps of a run that a retry must not repeat. If a failed run has none left, it deletes its marker.
 *
 * A step is added before it starts, and undone only once its result is known. If PHP exits or a job times out in the
 * middle of a step, that step therefore counts.
 */
final class WorkCounter
{
    private int $steps = 0;

    public function add(): void
    {
        $this->steps++;
    }

    /** Cancels one call of add(), because that step has left nothing behind. */
    public function undo(): void
    {
        $this->steps--;
    }

    public function remains(): bool
    {
        return $this->steps > 0;
    }
}
