<?php

use App\Actions;
use App\Event;
use App\Probe;
use Illuminate\Support\Facades\DB;

$subscribe = function (Event $event) {
    if (DB::table('entries')->where('name', $event->object)->doesntExist()) {
        $event->write($event->object);
    }
};

return [
    'act' => function (Event $event, string $action, bool $inTransaction = false) {
        $work = function () use ($event, $action) {
            $event->write('debit');
            Probe::point('before action');
            (new Actions($event))->perform($action);
            Probe::point('after action');
            $event->write('credit');
        };
        $event->write('order');
        $inTransaction ? DB::transaction($work) : $work();
    },
    'count effects' => function (Event $event, string $id) {
        Probe::$event = null;

        return response((string) (new Actions(new Event($id, '')))->count());
    },
    'describe Stripe' => function () {
        $settings = fn () => [ini_get('include_path'), ini_get('opcache.revalidate_path')];
        $before = $settings();
        $class = new ReflectionClass(Stripe\ApiRequestor::class);

        return response()->json([
            'file' => $class->getFileName(),
            'line' => $class->getStartLine(),
            'hits' => opcache_get_status()['scripts'][$class->getFileName()]['hits'] ?? 0,
            'watchesCurl' => function_exists('App\curl_exec'),
            'settingsChanged' => $settings() !== $before,
        ]);
    },

    'check, then insert' => $subscribe,
    'lock, check, then insert' => function (Event $event, bool $inOneTransaction = false) use ($subscribe) {
        $work = function () use ($event, $subscribe) {
            DB::table('entries')->count();
            Probe::point('before lock');
            DB::transaction(function () use ($event, $subscribe) {
                DB::table('accounts')->lockForUpdate()->find($event->object);
                Probe::point('after lock');
                $subscribe($event);
            });
        };
        $inOneTransaction ? DB::transaction($work) : $work();
    },
];
