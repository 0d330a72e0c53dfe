<?php

declare(strict_types=1);

namespace Oncegate\Agent\Marker;

use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Database\Sqlite;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Report;
use Oncegate\Agent\Protocol\Ticket;
use RuntimeException;

/**
 * Records external effects in files next to an SQLite database, so that the records survive a rollback. On other
 * databases, Marker writes these "side records" over a second connection, but SQLite allows only one writer at a
 * time.
 */
final class SideFiles
{
    private function __construct(private string $prefix, private int $retention, private string $nonce)
    {
    }

    /** Returns the SideFiles for an SQLite database, or null for any other kind of database. */
    public static function of(Database $db, Ticket $ticket): ?self
    {
        if (!$db instanceof Sqlite) {
            return null;
        }
        $scope = substr(hash('sha256', "$db->name\n$ticket->namespace\n$ticket->scope"), 0, 16);

        return new self("{$db->path()}-oncegate-$scope-", $ticket->retention, $ticket->nonce);
    }

    /** Creates an empty file, or returns false if the file exists. */
    public function create(string $marker): bool
    {
        $path = $this->prefix . $marker;
        if (@fopen($path, 'x') !== false) {
            return true;
        }

        return file_exists($path) ? false : throw new RuntimeException("cannot create $path");
    }

    public function write(string $marker, Report $report): void
    {
        $path = $this->prefix . $marker;
        $text = "$this->nonce {$report->toJson()}";
        if (!file_put_contents($path, $text) || !self::sync($path) || !self::sync(dirname($path))) {
            throw new RuntimeException("cannot write $path");
        }
    }

    public function read(string $marker): ?Outcome
    {
        $path = $this->prefix . $marker;
        if (!file_exists($path)) {
            return null;
        }
        [$nonce, $json] = explode(' ', (string) @file_get_contents($path), 2) + ['', ''];

        return new Outcome(Outcome::PARTIAL, earlier: $nonce !== $this->nonce, report: Report::fromJson($json));
    }

    public function delete(string $marker): void
    {
        @unlink($this->prefix . $marker);
    }

    /** Deletes the expired files whose marker matches the glob $pattern, and reports whether there were any. */
    public function deleteExpired(string $pattern): bool
    {
        clearstatcache();
        $deleted = false;
        foreach (glob(addcslashes($this->prefix, '\\*?[') . $pattern) ?: [] as $path) {
            if ($this->retention > 0 && @filemtime($path) <= time() - $this->retention) {
                @unlink($path);
                $deleted = true;
            }
        }

        return $deleted;
    }

    /** Flushes a file or directory to the disk. On PHP 8.0, which lacks fsync(), it does nothing and returns true. */
    private static function sync(string $path): bool
    {
        return !function_exists('fsync') || fsync(fopen($path, 'r'));
    }
}
