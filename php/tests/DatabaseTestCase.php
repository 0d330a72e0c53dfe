<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Illuminate\Config\Repository;
use Illuminate\Database\DatabaseManager;
use Illuminate\Database\DatabaseServiceProvider;
use Illuminate\Database\Schema\Blueprint;
use Illuminate\Foundation\Application;
use Oncegate\Agent\Marker\Markers;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;
use PHPUnit\Framework\TestCase;

/**
 * Provides a Laravel app with empty tables named "entries" and "oncegate_markers".
 *
 * The database is a temporary SQLite file, unless the variable TEST_DATABASE_URL names another one.
 */
abstract class DatabaseTestCase extends TestCase
{
    protected Application $app;
    protected DatabaseManager $db;
    /** A second app, which sees only what has been committed. */
    protected Application $observer;
    private string $file;

    protected function setUp(): void
    {
        $this->file = tempnam(sys_get_temp_dir(), 'oncegate');
        $this->iniSet('error_log', "$this->file.log");
        $this->observer = $this->createApp();
        $this->app = $this->createApp();
        $this->db = $this->app['db'];

        $schema = $this->observer['db']->getSchemaBuilder();
        foreach (['oncegate_markers', 'enoncegate_markers', 'entries', 'extra'] as $table) {
            $schema->dropIfExists($table);
        }
        $schema->create('entries', function (Blueprint $table): void {
            $table->id();
            $table->string('name')->unique();
        });
        $this->assertSame(Outcome::OK, $this->operate(Ticket::INSTALL, ['mode' => Ticket::TRACK])->outcome);
    }

    protected function tearDown(): void
    {
        Run::current()?->rollBack();
        $this->db->disconnect();
        $this->observer['db']->disconnect();
        array_map('unlink', glob("$this->file*"));
    }

    /** Changes a setting of the app's default connection. */
    protected function configure(string $setting, mixed $value): void
    {
        $this->app['config']["database.connections.main.$setting"] = $value;
        $this->db->purge();
    }

    protected function begin(array $fields = []): Run|Outcome
    {
        return Run::begin($this->app, self::ticket($fields));
    }

    protected function operate(string $operation, array $fields = []): Outcome
    {
        return Markers::operate($this->observer, self::ticket(['operation' => $operation] + $fields));
    }

    protected function write(string $name): int
    {
        return $this->db->table('entries')->insertGetId(['name' => $name]);
    }

    protected function ageMarkers(int $seconds): void
    {
        $this->db->table('oncegate_markers')->decrement('updated_at', $seconds);
        foreach (glob("$this->file-oncegate-*") as $sideFile) {
            touch($sideFile, time() - $seconds);
        }
    }

    protected function assertCommitted(array $names): void
    {
        $this->assertSame($names, $this->observer['db']->table('entries')->orderBy('id')->pluck('name')->all());
    }

    /**
     * Compares the outcome's fields. "steps" has the distinct names of the steps that were not rolled back or rejected.
     * Without it, "effect" is the name of the first step outside the default connection.
     */
    protected function assertOutcome(string $expected, Outcome $actual, mixed ...$fields): void
    {
        $found = array_diff_key($actual->toArray(), array_flip(['steps', 'at', 'ended', 'message']));
        $steps = collect($actual->report->steps)->whereNotIn('result', [Step::ROLLED_BACK, Step::REJECTED]);
        if (isset($fields['steps'])) {
            $found['steps'] = $steps->pluck('name')->unique()->values()->all();
        } else {
            $isEffect = fn (array $step) => $step['kind'] === Step::OTHER || isset($step['connection']);
            $found['effect'] = $steps->first($isEffect)['name'] ?? null;
        }
        $this->assertEquals(array_filter(['outcome' => $expected] + $fields), array_filter($found));
    }

    /** Provides the modes that the database allows. The last one is the default of these tests. */
    public static function modes(): array
    {
        $modes = [Ticket::TRACK => [Ticket::TRACK], Ticket::TRANSACTION => [Ticket::TRANSACTION]];

        return getenv('TEST_DATABASE_URL') ? $modes : array_slice($modes, 0, 1);
    }

    /** Returns the fields that all tickets share. */
    protected static function commonFields(): array
    {
        return ['marker' => 'm1', 'scope' => 'stripe', 'mode' => array_key_last(self::modes())];
    }

    private static function ticket(array $fields): Ticket
    {
        return Ticket::fromArray($fields + self::commonFields() + ['timeout' => 600]);
    }

    private function createApp(): Application
    {
        $connection = ['url' => getenv('TEST_DATABASE_URL') ?: null, 'driver' => 'sqlite', 'database' => $this->file];
        $app = new Application();
        $app->instance('config', new Repository([
            'database' => ['default' => 'main', 'connections' => ['main' => $connection, 'other' => $connection]],
        ]));
        $app->register(DatabaseServiceProvider::class);

        return $app;
    }
}
