<?php

declare(strict_types=1);

namespace Oncegate\Agent\Steps;

use Illuminate\Container\Container;
use Illuminate\Pipeline\Pipeline;
use Throwable;

/** Finds the line of the app's own code that led to something, which says more than a line in a library. */
final class Source
{
    private const MAX_FILE_BYTES = 120;

    /** @return array{file?: string, line?: int} If the handler is in a package, this is a line of that package. */
    public static function ofCaller(): array
    {
        $frames = self::handlerFrames(debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS));
        $inPackage = fn (string $file) => !preg_match('~/(Illuminate|guzzlehttp)/~i', $file);
        $frame = self::first($frames, fn (string $file) => self::isInApp($file)) ?? self::first($frames, $inPackage);

        return $frame === null ? [] : self::place($frame);
    }

    /** @return array{file: string, line: int} If the handler is in a package, this is the line that threw. */
    public static function ofException(Throwable $cause): array
    {
        $thrown = ['file' => $cause->getFile(), 'line' => $cause->getLine()];
        $frames = self::handlerFrames([$thrown, ...$cause->getTrace()]);

        return self::place(self::first($frames, fn (string $file) => self::isInApp($file)) ?? $thrown);
    }

    public static function isInApp(string $file): bool
    {
        return !str_contains($file, '/vendor/') && str_starts_with($file, self::root());
    }

    /** Returns the frames that have a file, without those of middleware and of oncegate. */
    private static function handlerFrames(array $trace): array
    {
        $frames = [];
        $agent = dirname(__DIR__) . '/';
        $worker = dirname(__DIR__, 2) . '/Worker/';
        foreach ($trace as $frame) {
            if (($frame['class'] ?? null) === Pipeline::class) {
                break;
            }
            $file = $frame['file'] ?? __FILE__;
            if (!str_starts_with($file, $agent) && !str_starts_with($file, $worker)) {
                $frames[] = $frame;
            }
        }

        return $frames;
    }

    private static function first(array $frames, callable $accepts): ?array
    {
        foreach ($frames as $frame) {
            if ($accepts($frame['file'])) {
                return $frame;
            }
        }

        return null;
    }

    private static function place(array $frame): array
    {
        // HookedFile adds a scheme to the paths of the classes that it loads.
        $file = preg_replace('~^(oncegate:///\w+)?(' . preg_quote(self::root(), '~') . ')?~', '', $frame['file']);

        return ['file' => substr($file, -self::MAX_FILE_BYTES), 'line' => $frame['line']];
    }

    /** Returns the app's folder with a final slash, or "" if it is not known. */
    private static function root(): string
    {
        $app = Container::getInstance();
        $base = method_exists($app, 'basePath') ? (string) $app->basePath() : '';

        return $base === '' ? '' : (realpath($base) ?: $base) . '/';
    }
}
