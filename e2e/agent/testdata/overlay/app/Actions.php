<?php

namespace App;

use App\Jobs\RunHandler;
use App\Notifications\TextMessage;
use Illuminate\Redis\RedisManager;
use Illuminate\Support\Facades\{Cache, DB, File, Http, Log, Mail, Notification, Process, Queue};
use Illuminate\Support\Facades\{RateLimiter, Redis, Storage};

/**
 * Performs the actions that a test can ask of a handler, such as sending mail. Each external
 * effect leaves a trace, such as one byte in a file, so that the test can count how often it
 * happened.
 */
class Actions
{
    public function __construct(private Event $event)
    {
    }

    public function perform(string $action): void
    {
        $id = $this->event->id;
        $file = storage_path($id);
        // This JSON is sent to the test's mail or HTTP server, so that the test can count the
        // effect and kill this process before the server responds.
        $point = json_encode(['event' => $id, 'name' => 'received', 'pid' => getmypid()]);
        $url = env('API_URL').'/?point='.urlencode($point);
        $job = fn () => new RunHandler($this->event, 'nothing');
        $undetected = fn () => file_put_contents($file, 'x', FILE_APPEND);
        $second = fn () => DB::connection('second')->table('accounts')->insert(['id' => uniqid($id)]);

        match ($action) {
            'mail' => Mail::raw($point, fn ($message) => $message->to('student@shop.example')),
            'refused mail' => Mail::mailer('down')->raw($point, fn ($message) => $message->to('student@shop.example')),
            'refused job' => Queue::connection('down')->push($job()),
            'notification' => Notification::route('sms', '1')->notify(new TextMessage($url)),
            'HTTP client' => Http::post($url),
            'HTTP pool' => Http::pool(fn ($pool) => [$pool->post($url)]),
            'Guzzle' => (new \GuzzleHttp\Client())->get($url),
            'Stripe' => (new \Stripe\ApiRequestor())->request('post', $url),
            'curl' => $this->curl($url, [CURLOPT_POSTFIELDS => '']),
            'Symfony' => $this->symfony()->request('POST', strstr($url, '/?'))->getContent(),
            'Twilio' => (new \Twilio\Http\CurlClient())->request('POST', $url),
            'Twilio with a wrong password' => (new \Twilio\Http\CurlClient())->request('POST', $url, password: 'wrong'),
            'Storage' => Storage::append($id, 'x', ''),
            'File' => File::append($file, 'x'),
            'process' => class_exists(Process::class)
                ? Process::run("printf x >>$file")
                : \Symfony\Component\Process\Process::fromShellCommandline("printf x >>$file")->run(),
            'Redis job' => Queue::connection('redis')->pushOn($id, $job()),
            'Redis job after commit' => Queue::connection('redis')->pushOn($id, $job()->afterCommit()),
            'Redis jobs in bulk' => Queue::connection('redis')->bulk([$job()], '', $id),
            'job on another connection' => Queue::connection('second')->pushOn($id, $job()),
            'file cache' => Cache::increment($id),
            'file cache add' => Cache::add("seen:$id", 1, 600) && $undetected(),
            'file cache lock' => Cache::lock("lock:$id", 600)->get() && $undetected(),
            'Redis cache' => Cache::store('redis')->increment("cached:$id"),
            'Redis cache add' => Cache::store('redis')->add("seen:$id", 1, 600) && $undetected(),
            'Redis cache lock' => Cache::store('redis')->lock("lock:$id", 600)->get() && $undetected(),
            'Redis command' => Redis::incr($id),
            'Predis' => $this->predis()->incr($id),
            'Redis pipeline' => Redis::pipeline(fn ($pipeline) => $pipeline->incr($id)),
            'rate-limited callback' => RateLimiter::attempt("limit:$id", 9, fn () => Http::post($url)),
            'another connection' => $second(),
            'schema change' => $this->createTable(),
            'named lock' => $this->takeNamedLock() && $undetected(),
            'MyISAM table' => DB::table('myisam')->insert(['event' => $id]),
            'early headers' => $this->sendHeaders() && $undetected(),

            'undetected' => $undetected(),
            'database job' => Queue::connection('database')->pushOn($id, $job()),
            'sync job' => Queue::connection('sync')->push($job()),
            'database cache' => Cache::store('database')->add($id, 1, 600) && Cache::store('database')->lock($id)->get(),
            'array cache' => Cache::store('array')->put($id, 1),
            'reads' => [
                Cache::get($id), Cache::store('redis')->many([$id]), Redis::hgetall($id), Storage::exists($id),
                DB::connection('second')->table('accounts')->count(),
            ],
            'Stripe GET' => (new \Stripe\ApiRequestor())->request('get', $url),
            'curl GET' => $this->curl($url, []),
            'Twilio GET' => (new \Twilio\Http\CurlClient())->request('GET', $url),
            'unused Guzzle client' => new \GuzzleHttp\Client(),
            // Check that the agent can insert its monitoring code into these classes. If it
            // cannot, loading them counts as an external effect.
            'unused drivers' => array_map(fn ($class) => new \ReflectionClass("Illuminate\\$class"), [
                'Cache\ApcStore', 'Cache\MemcachedLock', 'Cache\MemcachedStore', 'Queue\BeanstalkdQueue',
            ]),
            'rate limiter' => [RateLimiter::hit($id), Redis::throttle($id)->allow(9)->every(9)->then(fn () => null)],
            'logging' => [Log::listen(fn () => [Http::post($url), $second()]), Log::error('logged by a test')],
            'error report' => $this->reportTo($url),
            'trace' => (new class implements \OpenTelemetry\SDK\Common\Export\TransportInterface {
                public function send(string $url): void
                {
                    (new \GuzzleHttp\Client())->post($url);
                }
            })->send($url),
            'view' => view('receipt', ['id' => $id])->render(),
            'session' => [session()->start(), session()->save()],
        };
    }

    /**
     * Counts the event's external effects in files, caches, Redis, queues and the database. The Go
     * test counts mail and HTTP requests itself.
     */
    public function count(): int
    {
        $id = $this->event->id;
        $count = (int) @filesize(storage_path($id))
            + Cache::get($id)
            + Cache::store('redis')->get("cached:$id")
            + Redis::get($id)
            + Queue::connection('redis')->size($id)
            + Queue::connection('database')->size($id)
            + DB::table('accounts')->where('id', 'like', "$id%")->count();
        if (DB::getDriverName() === 'sqlite') {
            return $count + DB::table('sqlite_master')->where('name', 'like', "$id%")->count();
        }
        if (DB::getDriverName() === 'pgsql') {
            return $count + DB::table('pg_class')->where('relname', 'like', "$id%")->count();
        }

        return $count + count(DB::select("show tables like '$id%'")) + DB::table('myisam')->where('event', $id)->count();
    }

    private function curl(string $url, array $options): void
    {
        $handle = curl_init($url);
        curl_setopt_array($handle, $options);
        curl_exec($handle);
    }

    private function symfony(): object
    {
        require_once 'Symfony/Component/HttpClient/autoload.php';

        return \Symfony\Component\HttpClient\HttpClient::create(['base_uri' => env('API_URL')]);
    }

    private function createTable(): void
    {
        DB::statement('create table '.uniqid($this->event->id).' (id integer)');
        // On MariaDB, CREATE TABLE commits the open transaction. Begin another, or Laravel's
        // commit would throw, with or without the agent.
        if (DB::transactionLevel() > 0 && ! DB::getPdo()->inTransaction()) {
            DB::getPdo()->beginTransaction();
        }
    }

    private function predis(): RedisManager
    {
        require_once '/usr/share/php/Predis/Autoloader.php';
        \Predis\Autoloader::register();

        return new RedisManager(app(), 'predis', config('database.redis'));
    }

    private function takeNamedLock(): bool
    {
        $sql = DB::getDriverName() === 'mysql' ? 'select get_lock(?, 60)' : 'select pg_advisory_lock(?)';

        return (bool) DB::select($sql, [(string) crc32($this->event->id)]);
    }

    private function sendHeaders(): bool
    {
        while (ob_get_level() > 0) {
            ob_end_flush();
        }
        echo 'accepted';
        flush();

        return headers_sent();
    }

    private function reportTo(string $url): void
    {
        app(\Illuminate\Contracts\Debug\ExceptionHandler::class)->reportable(fn (\Exception $e) => Http::post($url))->stop();
        report(new \Exception());
    }
}
