<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use Closure;
use Illuminate\Container\Container;
use Illuminate\Database\Connection;
use Illuminate\Database\Connectors;
use PDO;

/** Decorates Laravel's database connectors, so that every connection of the app uses a GuardedPdo. */
final class Connections implements Connectors\ConnectorInterface
{
    /** See Hooks. */
    public const HOOKS = [
        'Illuminate\Database\DatabaseManager' => [
            'connection' => '\\' . self::class
                . '::beforeUse($this->app, $name ?: $this->getDefaultConnection(), $this->connections);',
        ],
    ];

    private const CONNECTORS = [
        'mariadb' => Connectors\MariaDbConnector::class,
        'mysql' => Connectors\MySqlConnector::class,
        'pgsql' => Connectors\PostgresConnector::class,
        'sqlite' => Connectors\SQLiteConnector::class,
        'sqlsrv' => Connectors\SqlServerConnector::class,
    ];

    /** @var array<string, mixed> The settings of each connection that only the agent has used so far, by name. */
    private static array $openedEarly = [];

    private function __construct(private object $connector)
    {
    }

    /**
     * Makes the app's current and future database connections use a GuardedPdo. Connections that are in a
     * transaction are skipped. It is safe to call this method more than once.
     */
    public static function guard(Container $app): void
    {
        if (!$app->bound(self::class)) {
            $app->instance(self::class, true);
            foreach (self::CONNECTORS as $driver => $class) {
                $app->bindIf("db.connector.$driver", $class);
                $app->extend("db.connector.$driver", fn (object $connector) => new self($connector));
            }
        }
        foreach ($app->resolved('db') ? $app['db']->getConnections() : [] as $connection) {
            $pdo = $connection instanceof Connection ? $connection->getRawPdo() : null;
            if ($pdo instanceof PDO && $connection->transactionLevel() === 0) {
                $connection->setPdo(GuardedPdo::wrap($pdo, $connection->getName()));
            }
        }
    }

    /** Returns the result of $open, which may open the default connection before the app would have. */
    public static function openEarly(Container $app, Closure $open): mixed
    {
        $openedByApp = $app->resolved('db') ? $app['db']->getConnections() : [];
        $result = $open();
        $name = $app['config']['database.default'];
        if (!isset($openedByApp[$name])) {
            self::$openedEarly[$name] = $app['config']["database.connections.$name"];
        }

        return $result;
    }

    /**
     * Is called whenever the app asks Laravel for a connection. Until the first time, an app can still change that
     * connection's settings, for example to choose a tenant. It must then get a new connection, and not the agent's.
     *
     * @param array<string, object> $open Laravel's open connections, by name
     */
    public static function beforeUse(object $app, mixed $name, array &$open): void
    {
        $name = is_object($name) ? $name->value ?? $name->name : $name; // It can be an enum.
        if (!isset(self::$openedEarly[$name])) {
            return;
        }
        if (self::$openedEarly[$name] !== $app['config']["database.connections.$name"]) {
            unset($open[$name]);
        }
        unset(self::$openedEarly[$name]);
    }

    public function connect(array $config): PDO
    {
        return GuardedPdo::wrap($this->connector->connect($config), $config['name'] ?? null);
    }
}
