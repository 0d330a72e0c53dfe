<?php

declare(strict_types=1);

namespace Oncegate\Agent\Hooks;

/**
 * Recognizes PHP's tracing JIT.
 *
 * That JIT compiles a call for the function that it saw being called, and shares the code with later requests. If a
 * page called PHP's own function and an event finds the agent's, the code can skip the agent's function, or crash.
 *
 * This class reads the settings, because opcache_get_status() is often restricted, and describes only one pool.
 * See https://www.php.net/manual/en/opcache.configuration.php#ini.opcache.jit.
 */
final class Jit
{
    private const TRACING_NAMES = ['tracing', 'on', 'yes', 'true', '1'];
    /** In a numeric mode such as 1254, the last digit but one selects what triggers compilation. */
    private const TRACING_TRIGGER = 5;

    private const DEFAULT_MODE = PHP_VERSION_ID < 80400 ? 'tracing' : 'disable';
    private const DEFAULT_BUFFER_SIZE = PHP_VERSION_ID < 80400 ? '0' : '64M';

    /** Reports whether this request may run code that the tracing JIT compiled for other requests. */
    public static function sharesTraces(): bool
    {
        // A queue worker has an OPcache of its own.
        if (PHP_SAPI === 'cli' || !ini_get('opcache.enable')) {
            return false;
        }
        // PHP allocates the buffer when it starts, so a pool's value has no effect. The size may be hexadecimal.
        $bufferSize = self::atStartup('opcache.jit_buffer_size') ?? self::DEFAULT_BUFFER_SIZE;
        if (intval($bufferSize, 0) === 0) {
            return false;
        }
        $mode = ini_get('opcache.jit');
        if ($mode === false) {
            return false; // PHP was built without the JIT.
        }

        // A pool or folder that overrides the mode still shares code with those that do not.
        return self::isTracing($mode) || self::isTracing(self::atStartup('opcache.jit') ?? self::DEFAULT_MODE);
    }

    private static function isTracing(string $mode): bool
    {
        $trigger = intdiv((int) $mode, 10) % 10;

        return $trigger === self::TRACING_TRIGGER || in_array(strtolower($mode), self::TRACING_NAMES, true);
    }

    /** Returns a setting's value from php.ini or the command line, or null if it is not set there. */
    private static function atStartup(string $setting): ?string
    {
        $value = get_cfg_var($setting);

        return is_string($value) ? $value : null;
    }
}
