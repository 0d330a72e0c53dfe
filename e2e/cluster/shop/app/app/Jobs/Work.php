<?php

namespace App\Jobs;

use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Support\Facades\DB;

// Every run has an effect, even a redelivery.
class Work implements ShouldQueue
{
    public function __construct(public string $id)
    {
    }

    public function handle(): void
    {
        sleep(1);
        DB::table('effects')->insert(['event' => $this->id]);
    }
}
