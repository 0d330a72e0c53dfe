<?php

declare(strict_types=1);

namespace Oncegate\Agent\Hooks;

use Closure;
use Illuminate\Foundation\Application;
use Illuminate\Http\Request;

/** Finds the Laravel app while it starts, by watching which classes it loads. */
final class Startup
{
    private static Closure $autoloader;

    /**
     * Calls $callback with the app just before Laravel reads the request from PHP's globals. If the script is not a
     * Laravel app, $callback is never called.
     */
    public static function beforeRequestIsCaptured(callable $callback): void
    {
        self::$autoloader = static function (string $class) use ($callback): void {
            if ($class !== Request::class || !class_exists(Application::class, false)) {
                return;
            }
            $app = Application::getInstance();
            if ($app instanceof Application && $app->bound('events') && !$app->hasBeenBootstrapped()) {
                $callback($app);
            }
        };
        self::moveAutoloaderFirst();
        require_once __DIR__ . '/composer-hook.php';
    }

    /** Reports whether the app's Laravel has the methods that the agent's hooks use. */
    public static function supportsLaravel(): bool
    {
        return version_compare(Application::VERSION, '8.17', '>=');
    }

    public static function moveAutoloaderFirst(): void
    {
        // Reordering the autoloaders while PHP is loading a class can make PHP skip one. The agent's autoloader
        // only waits for Laravel's Request class, so leave the order alone once that class is loaded.
        if (isset(self::$autoloader) && !class_exists(Request::class, false)) {
            spl_autoload_unregister(self::$autoloader);
            spl_autoload_register(self::$autoloader, true, true);
        }
    }
}
