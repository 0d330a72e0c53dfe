<?php

declare(strict_types=1);

namespace Composer\Autoload;

use Oncegate\Agent\Hooks\Hooks;
use Oncegate\Agent\Hooks\Startup;

/**
 * Keeps the agent's autoloaders ahead of Composer's, which puts itself first when it registers.
 *
 * PHP looks for a function in the caller's namespace before the global one, so Composer's ClassLoader calls this
 * function. The agent therefore needs neither to find the app's vendor directory nor to load it early.
 */
function spl_autoload_register(callable $loader, bool $throw = true, bool $prepend = false): bool
{
    \spl_autoload_register($loader, $throw, $prepend);
    Startup::moveAutoloaderFirst();
    Hooks::moveFirst();

    return true;
}
