<?php

declare(strict_types=1);

namespace Oncegate\Agent\Marker;

use Closure;
use Exception;
use Illuminate\Container\Container;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Database\Unsupported;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use PDOException;

/** Queries and maintains the marker table. */
final class Markers
{
    private const PRUNE_BATCH_SIZE = 500;
    private const PRUNE_BATCHES = 20;
    private const INSTALL_TRIES = 3;

    /** The marker table's columns. Database::schema() adds "result", whose type depends on the database. */
    private const COLUMNS = '
        id varchar(64) NOT NULL PRIMARY KEY,
        state varchar(16) NOT NULL,
        nonce varchar(64) NOT NULL,
        namespace text NOT NULL,
        scope text NOT NULL,
        event text NOT NULL,
        activity text,
        updated_at bigint NOT NULL';

    /** Performs any of a ticket's operations except run. */
    public static function operate(Container $app, Ticket $ticket): Outcome
    {
        return self::connect($app, $ticket, fn (Database $db) => match ($ticket->operation) {
            Ticket::QUERY => self::query($db, $ticket),
            Ticket::CANCEL => (new Marker($db, $ticket))->cancel(),
            Ticket::INSTALL => self::install($db, $ticket),
            Ticket::PRUNE => self::prune($db, $ticket),
            Ticket::CHECK => self::usesDoctrine($app) ? Outcome::error('doctrine') : self::check($db, $ticket),
        });
    }

    /** Calls $use with the app's default Database. Returns the result, or an Outcome that describes the failure. */
    public static function connect(Container $app, Ticket $ticket, Closure $use): Run|Outcome
    {
        try {
            try {
                return $use(Database::of($app));
            } catch (PDOException) {
                // Reconnect and try once more, because the database may have closed an idle worker's connection.
                $app['db']->disconnect();
                $db = Database::of($app);
                if (in_array($ticket->operation, [Ticket::RUN, Ticket::QUERY], true)) {
                    self::tryToInstall($db, $ticket);
                }

                return $db->hasTable() ? $use($db) : self::missingTable($db);
            }
        } catch (Unsupported $error) {
            error_log("oncegate: cannot use the default database connection: {$error->getMessage()}");

            return Outcome::error('unsupported_database');
        } catch (Exception $error) {
            error_log(
                "oncegate: cannot write to the table oncegate_markers: database error {$error->getCode()}; "
                . "check that the database is up and that the app's database user may write to the table"
            );

            return Outcome::error('database_unreachable')->causedBy($error);
        }
    }

    private static function query(Database $db, Ticket $ticket): Outcome
    {
        $found = (new Marker($db, $ticket))->query();

        return $found->outcome === Outcome::ABSENT ? (new TableAge($db))->lostMarker($ticket) ?? $found : $found;
    }

    private static function tryToInstall(Database $db, Ticket $ticket): void
    {
        for ($try = 0; $try < self::INSTALL_TRIES; $try++) {
            try {
                self::install($db, $ticket);

                return;
            } catch (PDOException) {
                // Another request may be creating the same table. After a lasting failure, the caller finds it missing.
            }
        }
    }

    private static function install(Database $db, Ticket $ticket): Outcome
    {
        if (!$db->hasTable()) {
            foreach ($db->schema(self::COLUMNS) as $statement) {
                $db->pdo->exec($statement);
            }
        }

        return self::check($db, $ticket);
    }

    private static function missingTable(Database $db): Outcome
    {
        $outcome = Outcome::error('missing_table');
        $statements = $db->forAdministrator($db->schema(self::COLUMNS));
        $outcome->sql = preg_replace('/\n\s*/', ' ', implode('; ', $statements)) . ';';

        return $outcome;
    }

    /** Reports whether the app has laravel-doctrine/orm, which writes through a connection of its own. */
    private static function usesDoctrine(Container $app): bool
    {
        return $app->bound('Doctrine\ORM\EntityManagerInterface');
    }

    private static function check(Database $db, Ticket $ticket): Outcome
    {
        $unsafe = $db->checkMode($ticket);
        if ($unsafe !== null) {
            return $unsafe;
        }
        if (!$db->hasTable()) {
            return self::missingTable($db);
        }
        (new TableAge($db))->createdAt();
        // Marker::query() inserts a row and rolls it back, which proves that the app may write to the table.
        (new Marker($db, Ticket::fromArray(['marker' => bin2hex(random_bytes(32))])))->query();

        $outcome = new Outcome(Outcome::OK);
        $outcome->warning = Effects::warning();

        return $outcome;
    }

    /** Deletes the scope's expired markers, at most PRUNE_BATCHES * PRUNE_BATCH_SIZE rows in one call. */
    private static function prune(Database $db, Ticket $ticket): Outcome
    {
        SideFiles::of($db, $ticket)?->deleteExpired('*');
        $expired = Marker::expired($db, $ticket);
        $limit = self::PRUNE_BATCH_SIZE;
        for ($batch = 0; $batch < self::PRUNE_BATCHES; $batch++) {
            // Deleting by primary key avoids range locks, which would block runs on MySQL.
            $ids = array_column($db->query(
                "SELECT id FROM $db->table WHERE namespace = ? AND scope = ? AND $expired LIMIT $limit",
                [$ticket->namespace, $ticket->scope],
            )->fetchAll(), 0);
            if ($ids === []) {
                break;
            }
            $placeholders = Database::placeholders($ids);
            $db->query("DELETE FROM $db->table WHERE id IN $placeholders AND $expired", $ids);
        }

        return new Outcome(Outcome::OK);
    }
}
