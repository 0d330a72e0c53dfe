<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Foundation\Application;
use Illuminate\Queue\CallQueuedHandler;
use Illuminate\Queue\Events\Looping;
use Illuminate\Queue\Queue;
use Illuminate\Queue\Worker as LaravelWorker;
use ReflectionClass;

/** Puts Handler and Worker in the place of Laravel's, or ends the process: no job is to run unclaimed without a word. */
final class Setup
{
    /** Set for the workers that queue:listen starts. */
    public const LISTENER = '_ONCEGATE_LISTENER';

    /** The methods that are overridden or called, each with its number of parameters. Alike in Laravel 8 to 13. */
    private const METHODS = [
        CallQueuedHandler::class => [
            'getCommand' => 1,
            'dispatchThroughMiddleware' => 2,
            'ensureNextJobInChainIsDispatched' => 1,
            'ensureSuccessfulBatchJobIsRecorded' => 1,
        ],
        LaravelWorker::class => [
            'daemon' => 3,
            'runNextJob' => 3,
            'markJobAsFailedIfAlreadyExceedsMaxAttempts' => 3,
            'markJobAsFailedIfWillExceedMaxAttempts' => 4,
        ],
    ];

    /** Changes to the folder of --app, and returns the other arguments. */
    public static function enterApp(array $arguments): array
    {
        $dir = getcwd();
        foreach (preg_grep('/^--app(=|$)/', $arguments) as $i => $flag) {
            $dir = $flag === '--app' ? $arguments[$i + 1] ?? '' : substr($flag, 6);
            array_splice($arguments, $i, $flag === '--app' ? 2 : 1);
            break;
        }
        if (! is_file("$dir/vendor/autoload.php") || ! is_file("$dir/bootstrap/app.php") || ! chdir($dir)) {
            Log::fatal("$dir has no vendor/autoload.php and bootstrap/app.php; start in the app's folder, or name it with --app DIR");
        }

        return $arguments;
    }

    /** Before the app's providers have run. */
    public static function install(Application $app): void
    {
        self::checkMethods();
        $gate = $app->instance(Gate::class, new Gate);
        $app->bind(CallQueuedHandler::class, Handler::class);
        $app->extend('queue.worker', fn ($worker) => $worker::class === LaravelWorker::class ? new Worker($worker, $gate) : $worker);
        // Null, for true would keep the app's own listeners from being asked.
        $app['events']->listen(Looping::class, fn () => $gate->ready() ? null : false);
    }

    /** After they have, since they may have bound classes of their own. */
    public static function complete(Application $app, string $command): void
    {
        foreach ([CallQueuedHandler::class => Handler::class, 'queue.worker' => Worker::class] as $name => $ours) {
            if (! ($bound = $app->make($name)) instanceof $ours) {
                Log::fatal('the app has '.get_debug_type($bound)." in the place of $name, so jobs can't be claimed; call Oncegate\\Client from the jobs");
            }
        }
        Queue::createPayloadUsing([Chain::class, 'payload']);
        if (str_starts_with($command, 'horizon')) {
            self::leadHorizonHere();
        }
        if (in_array($command, ['queue:work', 'queue:listen', 'horizon'], true) && ! getenv(self::LISTENER)) {
            Log::line('queued jobs are claimed. Not covered: Class@method strings, dispatchSync, dispatchAfterResponse, '
                .'jobs that a handler pushes again when it is run again, a mail that the server took before the connection was lost');
        }
        if ($command === 'queue:listen') {
            $_ENV[self::LISTENER] = '1';
        }
    }

    private static function checkMethods(): void
    {
        foreach (self::METHODS as $name => $methods) {
            $class = new ReflectionClass($name);
            foreach ($methods as $method => $parameters) {
                $found = $class->hasMethod($method) ? $class->getMethod($method) : null;
                if (! $found || $class->isFinal() || $found->isFinal() || $found->isPrivate() || $found->getNumberOfParameters() !== $parameters) {
                    Log::fatal("$name::$method is missing, final or changed, so jobs can't be claimed; this oncegate knows Laravel 8 to 13");
                }
            }
        }
    }

    /** Horizon starts its supervisors and workers by command lines that name the app's own artisan. */
    private static function leadHorizonHere(): void
    {
        foreach (['Laravel\Horizon\SupervisorCommandString', 'Laravel\Horizon\WorkerCommandString'] as $class) {
            if (! class_exists($class) || ! isset($class::$command) || ! str_contains($class::$command, ' artisan horizon:')) {
                Log::fatal("$class::\$command is missing or names no artisan, so Horizon's workers would claim nothing; use queue:work");
            }
            $class::$command = str_replace(' artisan horizon:', ' '.escapeshellarg(ARTISAN_BINARY).' horizon:', $class::$command);
        }
    }
}
