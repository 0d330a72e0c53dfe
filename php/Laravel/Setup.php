<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Foundation\Application;
use Illuminate\Queue\CallQueuedHandler;
use Illuminate\Queue\Events\Looping;
use Illuminate\Queue\Queue;
use Illuminate\Queue\Worker as LaravelWorker;
use ReflectionClass;

/**
 * Replaces Laravel's job handler and worker with ours. If that is not possible, it exits, so that jobs never
 * run unprotected without notice.
 */
final class Setup
{
    /** An environment variable that marks the workers started by queue:listen. */
    public const LISTENER = '_ONCEGATE_LISTENER';

    /** The methods that we override or call, with their parameter counts in Laravel 8 to 13. */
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
        if (!is_file("$dir/vendor/autoload.php") || !is_file("$dir/bootstrap/app.php") || !chdir($dir)) {
            Log::fatal(
                "cannot find vendor/autoload.php and bootstrap/app.php in $dir; "
                . "run this command in the app's directory, or pass --app DIR"
            );
        }

        return $arguments;
    }

    /** Registers our classes. Call it before the app's service providers run. */
    public static function install(Application $app): void
    {
        self::checkMethods();
        $gate = $app->instance(Gate::class, new Gate());
        $app->bind(CallQueuedHandler::class, Handler::class);
        $app->extend(
            'queue.worker',
            fn ($worker) => $worker::class === LaravelWorker::class ? new Worker($worker, $gate) : $worker
        );
        // Return null instead of true, which would skip the app's own listeners.
        $app['events']->listen(Looping::class, fn () => $gate->ready() ? null : false);
    }

    /** Finishes the setup. Call it after the service providers, which may have replaced our classes. */
    public static function complete(Application $app, string $command): void
    {
        foreach ([CallQueuedHandler::class => Handler::class, 'queue.worker' => Worker::class] as $name => $ours) {
            $bound = $app->make($name);
            if (!$bound instanceof $ours) {
                Log::fatal(
                    "the app replaces $name with " . get_debug_type($bound) . ', so jobs cannot be claimed; '
                    . 'call Oncegate\Client from the jobs instead'
                );
            }
        }
        Queue::createPayloadUsing([Chain::class, 'payload']);
        if (str_starts_with($command, 'horizon')) {
            self::configureHorizon();
        }
        if (in_array($command, ['queue:work', 'queue:listen', 'horizon'], true) && !getenv(self::LISTENER)) {
            Log::line(
                'queued jobs are claimed. Not covered: Class@method strings, dispatchSync, dispatchAfterResponse, '
                . 'jobs that a retried job dispatches again, and mail that was accepted just before a connection error'
            );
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
                $overridable = $found && !$class->isFinal() && !$found->isFinal() && !$found->isPrivate();
                if (!$overridable || $found->getNumberOfParameters() !== $parameters) {
                    Log::fatal(
                        "$name::$method is missing, final or changed, so jobs cannot be claimed; "
                        . 'this version of oncegate supports Laravel 8 to 13'
                    );
                }
            }
        }
    }

    /** Makes Horizon start its supervisors and workers with our artisan script instead of the app's. */
    private static function configureHorizon(): void
    {
        foreach (['Laravel\Horizon\SupervisorCommandString', 'Laravel\Horizon\WorkerCommandString'] as $class) {
            if (!class_exists($class) || !str_contains($class::$command ?? '', ' artisan horizon:')) {
                Log::fatal(
                    "$class::\$command is missing or does not run artisan, so Horizon's workers "
                    . 'would not claim jobs; use queue:work instead'
                );
            }
            $artisan = escapeshellarg(ARTISAN_BINARY);
            $class::$command = str_replace(' artisan horizon:', " $artisan horizon:", $class::$command);
        }
    }
}
