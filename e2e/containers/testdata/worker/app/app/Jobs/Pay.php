<?php

namespace App\Jobs;

use App\Models\Payment;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Queue\InteractsWithQueue;

class Pay implements ShouldQueue
{
    use InteractsWithQueue;

    public function __construct(public string $event)
    {
    }

    public function handle(): void
    {
        Payment::create(['event' => $this->event, 'amount' => 1]);
        usleep(str_starts_with($this->event, 'slow_') ? 6_000_000 : 300_000);
    }
}
