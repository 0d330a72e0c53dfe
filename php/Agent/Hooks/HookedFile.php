<?php

declare(strict_types=1);

namespace Oncegate\Agent\Hooks;

// phpcs:disable PSR1.Methods.CamelCapsMethodName -- PHP defines the names of a stream wrapper's methods.

/**
 * A stream wrapper that lets PHP load a class from memory, after Hooks has modified the class's source.
 *
 * The class's URL is "oncegate:///", a checksum of the modified source, and the real path. OPcache stores the class
 * under that URL, so a request without a ticket never receives it, and a changed source gets a new entry.
 */
final class HookedFile
{
    /** OPcache needs a modification time, which must not be recent. */
    private const STAT = ['mode' => 0100444, 'mtime' => 1];

    /** @var array<string, string> the modified PHP source for each oncegate:// URL, or "" once it is loaded */
    private static array $sources = [];
    /** @var array<string, string> the app's values of the settings that enableCaching() has replaced */
    private static array $appSettings = [];

    /** @var resource|null set by PHP */
    public $context;

    private string $unread = '';

    /** Runs $source in place of the content of $file. */
    public static function load(string $file, string $source): void
    {
        if (self::$sources === []) {
            stream_wrapper_register('oncegate', self::class);
        }
        $name = hash('crc32b', $source) . '/' . ltrim($file, '/');
        $url = "oncegate:///$name";
        self::$sources[$url] = $source;
        require self::enableCaching() ? $name : $url;
        self::$sources[$url] = '';
    }

    /**
     * Puts this wrapper on the include path, and reports whether PHP allowed that. OPcache ignores a URL that "require"
     * names, but caches one that it finds through the include path. With revalidate_path, it always opens the URL
     * first, so stream_open() restores both settings before any code runs.
     */
    private static function enableCaching(): bool
    {
        if (!function_exists('ini_set') || !function_exists('ini_get')) {
            return false;
        }
        foreach (['opcache.revalidate_path' => '1', 'include_path' => 'oncegate://'] as $setting => $value) {
            $previous = ini_get($setting);
            ini_set($setting, $value);
            // The setting may be locked, or the app may have replaced a disabled ini_set() with an empty function.
            if (ini_get($setting) !== $value) {
                return false;
            }
            self::$appSettings[$setting] = $previous;
        }

        return true;
    }

    public function stream_open(string $url): bool
    {
        foreach (self::$appSettings as $setting => $value) {
            ini_set($setting, $value);
        }
        self::$appSettings = [];
        $this->unread = self::$sources[$url] ?? '';

        return $this->unread !== '';
    }

    public function stream_read(int $length): string
    {
        $chunk = substr($this->unread, 0, $length);
        $this->unread = substr($this->unread, $length);

        return $chunk;
    }

    public function stream_eof(): bool
    {
        return $this->unread === '';
    }

    public function stream_stat(): array
    {
        return self::STAT;
    }

    public function stream_set_option(): bool
    {
        return false;
    }

    /** A URL exists only while it is loading. Error reporters ask this about the files in a stack trace. */
    public function url_stat(string $url): array|false
    {
        return empty(self::$sources[$url]) ? false : self::STAT;
    }
}
