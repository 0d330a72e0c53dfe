<?php

use App\Event;
use App\Probe;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Queue;

$credit = function (Event $event, string $account) {
    DB::table('accounts')->where('id', "$event->object/$account")->increment('balance');
    Probe::point("credited $account");
};
$lock = fn (Event $event) => Cache::store('database')->lock($event->object, 600);
$ignoringErrors = fn (callable $work) => rescue($work, null, false);

return [
    'open accounts' => function (Event $event) {
        DB::table('accounts')->insert([['id' => "$event->object/a"], ['id' => "$event->object/b"]]);
    },
    'credit each and ignore errors' => function (Event $event, string ...$accounts) use ($credit, $ignoringErrors) {
        foreach ($accounts as $account) {
            $ignoringErrors(fn () => $credit($event, $account));
            $event->write($account);
        }
    },
    'credit all or none' => function (Event $event, string ...$accounts) use ($credit) {
        DB::transaction(fn () => array_map(fn ($account) => $credit($event, $account), $accounts));
    },
    'read and then credit' => function (Event $event, string $account) use ($credit) {
        DB::transaction(function () use ($event, $account, $credit) {
            DB::table('accounts')->count();
            $credit($event, $account);
        });
    },
    "push to the object's queue" => function (Event $event) {
        Queue::connection('database')->push('stdClass', '', $event->object);
    },
    "pop from the object's queue" => function (Event $event) {
        Queue::connection('database')->pop($event->object);
    },
    'hold the cache lock' => function (Event $event) use ($credit, $lock) {
        $lock($event)->block(20, function () use ($event, $credit) {
            Probe::point('locked');
            $credit($event, 'a');
        });
    },
    'wait for the cache lock' => function (Event $event, string $how, bool $writesFirst) use ($credit, $lock, $ignoringErrors) {
        if ($writesFirst) {
            $credit($event, 'a');
        }
        Probe::point('locking');
        $work = fn () => $event->write('payment');
        $ignoringErrors(fn () => match ($how) {
            'block' => $lock($event)->block(20, $work),
            'loop' => retry(80, fn () => $lock($event)->get($work) ?: throw new Exception(), 250),
        });
    },
    'try the cache lock twice' => function (Event $event) use ($lock) {
        $event->write('payment');
        $event->write($lock($event)->get() ? 'first' : 'taken');
        if (DB::table('entries')->where(['event' => $event->id, 'name' => 'first'])->exists()) {
            $event->write($lock($event)->get() ? 'second' : 'taken');
        }
    },
    'first or create' => function (Event $event, string $order) {
        $entries = new class extends Model {
            public $timestamps = false;

            protected $table = 'entries';

            protected $guarded = [];
        };
        $entries->firstOrCreate(['name' => $order], ['event' => $event->id]);
    },
    // Cashier's page and its webhook both save a subscription in this way.
    'open an account unless it exists' => function (Event $event) {
        if (DB::table('accounts')->where('id', $event->object)->doesntExist()) {
            DB::table('accounts')->insert(['id' => $event->object]);
        }
    },
    'credit and clear the cache' => function (Event $event, string $method) use ($credit) {
        $credit($event, 'a');
        Cache::store('database')->$method($event->object);
    },
    'show the cached balance' => function (Event $event) {
        $balance = fn () => DB::table('accounts')->where('id', "$event->object/a")->value('balance');

        return response((string) Cache::store('database')->remember($event->object, 600, $balance));
    },
    'write at shutdown' => function (Event $event, int $status) {
        register_shutdown_function(function () use ($event) {
            $event->write('late');
            DB::transaction(fn () => $event->write('later'));
            Probe::point('shut down');
        });
        $event->write('payment');

        return response('', $status);
    },
];
