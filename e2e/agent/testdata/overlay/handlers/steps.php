<?php

use App\Actions;
use App\Event;
use App\Http\Middleware\OnResponse;
use App\Jobs\RunHandler;
use App\Probe;
use Illuminate\Cache\RateLimiter;
use Illuminate\Database\Connectors;
use Illuminate\Http\Exceptions\HttpResponseException;
use Illuminate\Session\DatabaseSessionHandler;
use Illuminate\Support\Facades\{Blade, Cache, DB, Http};

// Registers a loader that has its own copy of the libraries, as a plugin does.
$registerComposer = function () {
    require_once '/usr/share/php/Composer/Autoload/ClassLoader.php';
    $loader = new Composer\Autoload\ClassLoader();
    $loader->add('', explode(PATH_SEPARATOR, get_include_path()));
    $loader->register(true);
};

// Makes the server close the app's connection, over a PDO that the agent does not watch.
$disconnect = function () {
    [$connector, $id, $kill] = DB::getDriverName() === 'pgsql'
        ? [new Connectors\PostgresConnector(), 'pg_backend_pid()', 'select pg_terminate_backend(%d, 60000)']
        : [new Connectors\MySqlConnector(), 'connection_id()', 'kill %d'];
    $connector->connect(DB::getConfig())->exec(sprintf($kill, DB::selectOne("select $id as id")->id));
};

$perform = function (Event $event, string $step) use (&$perform, $registerComposer, $disconnect) {
    [$verb, $argument] = explode(':', $step, 2) + ['', ''];
    $url = env('API_URL').'/?point='.urlencode(json_encode(['event' => $event->id, 'name' => 'read']));
    $cache = fn () => Cache::store($argument);
    $inner = fn () => $perform($event, $argument);

    return match ($verb) {
        'write' => $event->write($argument),
        'read' => DB::table('entries')->count(),
        'update nothing' => DB::table('entries')->where('id', 0)->update(['name' => '']),
        'log' => DB::table('accounts')->insert(['id' => uniqid('log', true)]),
        'insert unique' => DB::table('accounts')->insert(['id' => $event->id]),
        'credit' => DB::table('accounts')->where('id', $argument)->increment('balance'),
        'begin' => DB::beginTransaction(),
        'commit' => DB::commit(),
        'roll back' => DB::rollBack(),
        'second' => DB::usingConnection('second', $inner),
        'disconnect' => $disconnect(),
        'GET', 'HEAD' => Http::send($verb, $url),
        'refused POST' => Http::post('http://127.0.0.1:1'),
        'dispatch' => (bool) RunHandler::dispatch($event, 'nothing')->onConnection('database')->onQueue($event->id),

        'while remembering' => Cache::remember("fill:$event->id", 600, fn () => [(bool) $inner()]),
        'lock' => $cache()->lock("lock:$event->id", 600, 'handler')->get(),
        'unlock' => $cache()->lock("lock:$event->id", 600, 'handler')->release(),
        'put' => $cache()->put("put:$event->id", 1, 600),
        'add' => $cache()->add("add:$event->id", 1, 600),
        'forget' => $cache()->forget("fill:$event->id"),
        'throttle' => (new RateLimiter($cache()))->hit($event->id),
        'save session' => (new DatabaseSessionHandler(DB::connection(), 'sessions', 5))->write($event->id, ''),

        'inline view' => Blade::render($event->id),
        'unwritable log' => config(['logging.default' => 'full', 'logging.channels.full' => ['driver' => 'single', 'path' => '/']]),
        'register Composer' => $registerComposer(),
        'require Guzzle' => require_once 'GuzzleHttp/Client.php',
        'in middleware' => OnResponse::$callback = $inner,
        'after response' => app()->terminating($inner),
        'try' => rescue($inner, null, false),
        'point' => Probe::point($argument),
        'throw' => throw new RuntimeException('failed in a test'),
        'throw and render as 200' => throw new class extends RuntimeException {
            public function render()
            {
                return response('Something went wrong.');
            }
        },
        'HTTP exception' => abort((int) $argument),
        'throw at length' => throw new RuntimeException(str_repeat('é', 5000)),
        'header' => app(Illuminate\Contracts\Debug\ExceptionHandler::class)->renderable(
            fn (RuntimeException $e) => response('', 500, ['X-Padding' => str_repeat('x', (int) $argument)]),
        ),
        'many calls' => array_map(
            fn (int $i) => Http::withOptions(['proxy' => env('API_URL')])->post("http://$i.".str_repeat('long.', 30).'test'.strstr($url, '/?')),
            range(1, (int) $argument),
        ),
        'abort' => throw new HttpResponseException(response('', (int) $argument)),
        default => (new Actions($event))->perform($step),
    };
};

return [
    // Performs a list of steps, such as "begin, write:payment, commit".
    'steps' => function (Event $event, string $steps) use ($perform) {
        foreach (explode(', ', $steps) as $step) {
            $perform($event, $step);
        }
    },
    'dump the app' => function (Event $event, string $reversedSecret) {
        ini_set('memory_limit', '1G');
        $dump = print_r(app(), true);

        return response()->json([str_contains($dump, 'Protocol\Key'), str_contains($dump, strrev($reversedSecret))]);
    },
];
