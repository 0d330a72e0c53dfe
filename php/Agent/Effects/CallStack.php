<?php

declare(strict_types=1);

namespace Oncegate\Agent\Effects;

use Illuminate\Cache\Repository;
use Illuminate\Events\Dispatcher;

/** Finds out on whose behalf the current code is running. */
final class CallStack
{
    private const CACHE_WRITES = ['put', 'putMany', 'forever'];
    private const CACHE_FILLS = ['remember', 'rememberForever', 'rememberWithWarmth', 'flexible'];

    /** @param array<string, list<string>> $methodsByClass */
    public static function includes(array $methodsByClass): bool
    {
        $names = array_flip(array_merge(...array_values($methodsByClass)));
        foreach (debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS) as $frame) {
            if (!isset($names[$frame['function']], $frame['class'])) {
                continue;
            }
            foreach ($methodsByClass as $class => $methods) {
                if (in_array($frame['function'], $methods, true) && is_a($frame['class'], $class, true)) {
                    return true;
                }
            }
        }

        return false;
    }

    /** Returns the nearest call of $method on an instance of $class, as a frame of debug_backtrace(), or null. */
    public static function find(string $class, string $method): ?array
    {
        foreach (debug_backtrace() as $frame) {
            if ($frame['function'] === $method && ($frame['object'] ?? null) instanceof $class) {
                return $frame;
            }
        }

        return null;
    }

    /** Reports whether Cache::remember() itself is writing, as opposed to its callback or an event's listener. */
    public static function isFillingCache(): bool
    {
        if (!class_exists(Repository::class, false)) {
            return false;
        }
        $isWriting = false;
        foreach (debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS) as $frame) {
            $class = $frame['class'] ?? null;
            if ($class === Dispatcher::class) {
                return false;
            }
            if (is_a($class, Repository::class, true)) {
                if (in_array($frame['function'], self::CACHE_FILLS, true)) {
                    return $isWriting;
                }
                $isWriting = $isWriting || in_array($frame['function'], self::CACHE_WRITES, true);
            } elseif ($frame['function'] !== 'tap') {
                $isWriting = false;
            }
        }

        return false;
    }
}
