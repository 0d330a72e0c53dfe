<?php

namespace App\Providers;

use App\Ledger;
use Illuminate\Support\Facades\Artisan;
use Illuminate\Support\Facades\Queue;
use Illuminate\Support\ServiceProvider;

class QueueServiceProvider extends ServiceProvider
{
    public function boot(): void
    {
        Queue::before(fn () => Ledger::step('taken'));
        if (in_array('--timeout=0', $_SERVER['argv'] ?? [], true)) {
            Queue::before(fn () => pcntl_signal(SIGALRM, SIG_IGN));
        }
        // Unlike --stop-when-empty, this waits for jobs that are reserved or delayed.
        Queue::looping(function () {
            event('looping'); // Lets a test add jobs before the check below.
            // Never reset shouldQuit, because SIGTERM may have set it.
            if (! env('KEEP_WORKING') && Queue::size() === 0) {
                $this->app['queue.worker']->shouldQuit = true;
            }
        });
        Artisan::command('run {file}', function (string $file) {
            require $file;
        });
        if (is_file(base_path('boot.php'))) {
            require base_path('boot.php');
        }
    }
}
