<?php

namespace App\Console;

use App\Jobs\Pay;
use Illuminate\Foundation\Console\Kernel as ConsoleKernel;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Queue;

class Kernel extends ConsoleKernel
{
    protected function commands()
    {
        // Each job is delivered twice, as when a worker crashes before it deletes the job.
        $this->command('shop:queue {events*}', function (array $events) {
            DB::transaction(function () use ($events) {
                foreach ($events as $i => $event) {
                    $job = DB::table('jobs')->find(Queue::later($i, new Pay($event)));
                    DB::table('jobs')->insert(['id' => -$job->id] + (array) $job);
                }
            });
        });
        $this->command('shop:backlog', fn () => $this->line('backlog=' . Queue::size()));
    }
}
