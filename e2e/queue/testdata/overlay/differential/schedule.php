<?php

// Schedules tasks that use the features in https://laravel.com/docs/scheduling.

use App\Jobs\Job;
use App\Ledger;
use Illuminate\Console\Scheduling\Schedule;
use Illuminate\Support\Carbon;
use Illuminate\Support\Facades\Artisan;

Carbon::setTestNow('2024-01-01 '.file_get_contents(base_path('minute')));

Artisan::command('write {line} {--sleep=0}', function () {
    sleep((int) $this->option('sleep'));
    Ledger::write($this->argument('line'));
});

app()->afterResolving(Schedule::class, function (Schedule $schedule) {
    $writes = fn (string $line) => fn () => Ledger::write($line);

    $schedule->call($writes('closure'))->before($writes('before'))->after($writes('after'));
    $schedule->call($writes('daily'))->dailyAt('07:00')->timezone('Europe/Paris');
    $schedule->call($writes('constrained'))->mondays()->environments('production')->when(fn () => true);
    $schedule->call($writes('skipped'))->skip(fn () => true);
    $schedule->call($writes('one-server'))->name('one-server')->onOneServer();
    $schedule->call(fn () => throw new RuntimeException('the task failed'));
    $schedule->job(new Job('job'));
    $schedule->command('write command')->withoutOverlapping()->onSuccess($writes('success'));
    $schedule->exec('false')->onFailure($writes('failure'));
    $schedule->exec('printf output')->sendOutputTo(storage_path('output'))
        ->after(fn () => Ledger::write(file_get_contents(storage_path('output'))));
    $schedule->command('write background --sleep=2')->runInBackground()->withoutOverlapping()->after($writes('finished'));
    $schedule->call(fn () => Ledger::step('schedule'));
    $schedule->call($writes('last'));

    if (version_compare(app()->version(), '13', '>=')) {
        $schedule->everyMinute()->group(fn () => $schedule->call($writes('group')));
        $schedule->call($writes('sub-minute'))->everyThirtySeconds()->after(fn () => Carbon::setTestNow(now()->addSeconds(31)));
    }
});
