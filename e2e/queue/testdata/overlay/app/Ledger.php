<?php

namespace App;

use Illuminate\Support\Facades\DB;

/** Records effects independently of oncegate. */
class Ledger
{
    /** Starts each line. The differential test sets it to the name of a feature. */
    public static string $prefix = '';

    public static function write(string $line): void
    {
        DB::table('ledger')->insert(['line' => self::$prefix.$line]);
    }

    /** Calls $work in a transaction that records the event, unless the event is already recorded. */
    public static function once(string $event, callable $work): void
    {
        DB::transaction(function () use ($event, $work) {
            if (DB::table('oncegate_events')->insertOrIgnore(['event' => $event]) === 1) {
                $work();
            }
        });
    }

    /** Marks a point at which a test can kill, hang or pause the worker by creating a file. */
    public static function step(string $name): void
    {
        event('step');
        if (@unlink(storage_path("kill $name"))) {
            posix_kill(getmypid(), SIGKILL);
        }
        if (@unlink(storage_path("hang $name"))) {
            sleep(3600);
        }
        if (file_exists(storage_path("pause $name"))) {
            self::pause($name);
        }
    }

    /** Waits for the test, with the job's timeout suspended. */
    private static function pause(string $name): void
    {
        $timeout = pcntl_alarm(0);
        echo "paused at $name\n";
        while (file_exists(storage_path("pause $name"))) {
            usleep(20_000);
        }
        pcntl_alarm($timeout);
    }
}
