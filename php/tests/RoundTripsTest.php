<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Closure;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use PDO;
use PDOStatement;

/** Counts the round trips that "agent: track" adds to a handler's own. On SQLite, it counts statements. */
final class RoundTripsTest extends DatabaseTestCase
{
    /** MySQL needs two statements for the idle limit, and one to learn the storage engine of each written table. */
    public function testHandlerWithOneTransaction(): void
    {
        $this->assertAdds(['pgsql' => 3, 'mysql' => 6, 'sqlite' => 4], fn () => $this->pay());
    }

    public function testLaterWritesAddNothing(): void
    {
        $this->assertAdds(['pgsql' => 3, 'mysql' => 6, 'sqlite' => 4], function (): void {
            $this->pay();
            $this->pay();
            $this->write(uniqid());
        });
    }

    /** On SQLite, later effects are listed in a file. */
    public function testEachExternalEffectAddsOne(): void
    {
        $this->assertAdds(['pgsql' => 5, 'mysql' => 8, 'sqlite' => 4], function (): void {
            $this->pay();
            Run::current()?->beforeExternalEffect('changed a file');
            Run::current()?->beforeExternalEffect('started a process');
        });
    }

    public function testHandlerWithoutTransaction(): void
    {
        $this->assertAdds(['pgsql' => 5, 'mysql' => 8, 'sqlite' => 6], fn () => $this->write(uniqid()));
    }

    public function testHandlerWithOnlyAnExternalEffect(): void
    {
        $handler = fn () => Run::current()?->beforeExternalEffect('changed a file');

        $this->assertAdds(['pgsql' => 3, 'mysql' => 3, 'sqlite' => 4], $handler);
    }

    private function pay(): void
    {
        $this->db->transaction(fn () => [$this->write(uniqid()), $this->write(uniqid())]);
    }

    /** @param array<string, int> $expected the number of added round trips, by driver */
    private function assertAdds(array $expected, Closure $handler): void
    {
        $pdo = $this->connectWithCounter();
        $this->db->connection()->setPdo($pdo);
        $handler();
        $alone = count(array_splice($pdo->sent, 0));

        $run = $this->begin(['mode' => Ticket::TRACK, 'since' => PHP_INT_MAX, 'retention' => 3600]);
        $handler();
        $this->assertSame(Outcome::COMMITTED, $run->commit()->outcome);

        $this->assertSame($expected[$this->db->getDriverName()], count($pdo->sent) - $alone, implode("\n", $pdo->sent));
    }

    private function connectWithCounter(): PDO
    {
        $config = $this->db->getConfig();
        $dsn = $config['driver'] === 'sqlite'
            ? "sqlite:$config[database]"
            : "$config[driver]:host=$config[host];port=$config[port];dbname=$config[database]";
        $asInLaravel = [PDO::ATTR_EMULATE_PREPARES => false];

        return new class ($dsn, $config['username'] ?? null, $config['password'] ?? null, $asInLaravel) extends PDO {
            /** @var list<string> */
            public array $sent = [];

            public function prepare(string $query, array $options = []): PDOStatement|false
            {
                $isLocal = match ($this->getAttribute(PDO::ATTR_DRIVER_NAME)) {
                    'pgsql' => $options[PDO::ATTR_EMULATE_PREPARES] ?? false,
                    'mysql' => $this->getAttribute(PDO::ATTR_EMULATE_PREPARES),
                    'sqlite' => true,
                };
                array_push($this->sent, ...($isLocal ? [$query] : ['PREPARE', $query]));

                return parent::prepare($query, $options);
            }

            public function exec(string $statement): int|false
            {
                $this->sent[] = $statement;

                return parent::exec($statement);
            }

            public function query(string $query, ?int $fetchMode = null, mixed ...$arguments): PDOStatement|false
            {
                $this->sent[] = $query;

                return parent::query($query, $fetchMode, ...$arguments);
            }

            public function beginTransaction(): bool
            {
                $this->sent[] = 'BEGIN';

                return parent::beginTransaction();
            }

            public function commit(): bool
            {
                $this->sent[] = 'COMMIT';

                return parent::commit();
            }
        };
    }
}
