<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Closure;
use Illuminate\Database\QueryException;
use Oncegate\Agent\Database\Database;
use Oncegate\Agent\Marker\Marker;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;

/** The cases in which the agent exits PHP are tested in e2e/agent. */
final class TrackerTest extends DatabaseTestCase
{
    private const ENTRIES = ['entries'];
    private const CALL = ['api.example'];

    protected function setUp(): void
    {
        parent::setUp();
        $this->db->statement('CREATE TABLE extra (id int)');
    }

    public function testFirstWriteIsSavedAtOnceWithTheMarker(): void
    {
        $run = $this->track();
        $this->assertNoMarker();
        $this->assertSame(1, $this->write('payment'));
        $this->assertCommitted(['payment']);
        $this->assertMarker(self::ENTRIES);

        $this->assertOutcome(Outcome::COMMITTED, $run->commit('result'), steps: self::ENTRIES);
        $this->assertSame('result', $this->track()->result);
    }

    public function testFailureAfterWriteIsPartial(): void
    {
        $run = $this->track();
        $this->db->unprepared("INSERT INTO entries (name) VALUES ('payment')");
        $this->assertSame('1', $this->db->getPdo()->lastInsertId());

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), steps: self::ENTRIES);
        $this->assertOutcome(Outcome::PARTIAL, $this->track(), earlier: true, steps: self::ENTRIES);
    }

    public function testRunStaysPartialIfItsMarkerIsDeleted(): void
    {
        $run = $this->track();
        $this->write('payment');
        $this->observer['db']->table('oncegate_markers')->delete();

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack());
    }

    public function testSuccessWithoutChangesGetsMarker(): void
    {
        $this->assertOutcome(Outcome::COMMITTED, $this->track()->commit(), steps: []);
        $this->assertOutcome(Outcome::COMMITTED, $this->track(), earlier: true);
        $this->ageMarkers(7200);
        $this->assertOutcome(Outcome::COMMITTED, $this->track(['retention' => 3600])->commit());
    }

    public function testCommitWithoutMarkerLetsTheEventRunAgain(): void
    {
        $run = $this->track();
        $this->write('progress');
        $run->beforeExternalEffect('changed a file');
        $run->commitWithoutMarker();

        $this->assertNoMarker();
    }

    public function testMarkerSurvivesNestedRollback(): void
    {
        $run = $this->track();
        $this->db->transaction(function () use ($run): void {
            $this->db->beginTransaction();
            $this->db->table('extra')->insert(['id' => 1]);
            $this->db->rollBack();
            $this->assertFalse($run->appTransactionHasChanges());
            $this->write('payment');
            $this->assertTrue($run->appTransactionHasChanges());
        });

        $this->assertMarker(self::ENTRIES);
    }

    public function testStatementsThatSaveNothingAreNotChanges(): void
    {
        $this->write('old');
        $entries = fn () => $this->db->table('entries');
        $statements = function () use ($entries): void {
            $entries()->lockForUpdate()->get();
            $entries()->where('id', 99)->update(['name' => 'new']);
            $entries()->where('id', 99)->delete();
            $entries()->insertOrIgnore(['name' => 'old']);
            $this->db->beginTransaction();
            $this->write('rolled back');
            $this->db->rollBack();
            $this->assertFails(fn () => $this->write('old'));
        };
        $run = $this->track();
        $statements();
        $this->db->transaction($statements);
        $this->db->unprepared('BEGIN');
        $this->write('unfinished');

        $this->assertOutcome(Outcome::ROLLED_BACK, $run->rollBack(), steps: []);
        $this->assertCommitted(['old']);
        $this->assertNoMarker();
    }

    public function testCommitAfterCaughtErrorIsChangeOnlyIfItSaves(): void
    {
        $run = $this->track();
        $this->db->transaction(function (): void {
            $this->write('payment');
            $this->assertFails(fn () => $this->write('payment'));
        });

        $saved = $this->db->table('entries')->exists();
        $this->assertOutcome($saved ? Outcome::PARTIAL : Outcome::ROLLED_BACK, $run->rollBack());
    }

    /**
     * @testWith [false, false]
     *           [false, true]
     *           [true, false]
     *           [true, true]
     */
    public function testEffectInAppTransactionSavesOnlyTheMarker(bool $writeFirst, bool $commit): void
    {
        $run = $this->track();
        $this->db->beginTransaction();
        $writeFirst ? $this->write('debit') : $this->db->table('entries')->count();
        $run->beforeExternalEffect('api.example', Step::CALL);
        $this->write('credit');
        $this->assertCommitted([]);
        $this->assertSame(self::CALL, array_column($this->findMarker()->report->steps, 'name'));
        $commit ? $this->db->commit() : $this->db->rollBack();

        $inOrder = $writeFirst ? ['entries', 'api.example'] : ['api.example', 'entries'];
        $steps = $commit ? $inOrder : self::CALL;
        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), steps: $steps);
    }

    /** @dataProvider modes */
    public function testMarkerListsLaterSteps(string $mode): void
    {
        $run = $this->begin(compact('mode'));
        $this->write('payment');
        $run->beforeExternalEffect('api.example', Step::CALL);
        $this->db->table('extra')->delete();
        $this->assertMarker(['entries', 'api.example']);

        $this->db->transaction(fn () => $this->db->table('extra')->insert(['id' => 1]));
        $this->db->beginTransaction();
        $this->write('enrolment');
        $run->beforeExternalEffect('changed a file');

        $all = ['entries', 'api.example', 'extra', 'changed a file'];
        $this->assertEquals($all, array_column($this->findMarker()->report->steps, 'name'));
    }

    public function testSchemaChangeIsAnEffect(): void
    {
        $run = $this->track();
        $this->db->statement('DROP TABLE extra');
        $this->write('payment');

        $this->assertMarker(['changed the database schema', 'entries']);
        $this->assertSame(Outcome::COMMITTED, $run->commit()->outcome);
    }

    public function testAppMayIgnoreFailedWritesInSilentMode(): void
    {
        $run = $this->track();
        $pdo = $this->db->getPdo();
        $pdo->setAttribute(\PDO::ATTR_ERRMODE, \PDO::ERRMODE_SILENT);

        $this->assertFalse($pdo->exec('INSERT INTO entries (name) VALUES (NULL)'));
        $this->assertStringStartsWith('23', $pdo->errorCode());
        $this->assertFalse($pdo->prepare('INSERT INTO entries (name) VALUES (NULL)')->execute());
        $this->assertNoMarker();
        $this->assertSame(1, $pdo->exec("INSERT INTO entries (name) VALUES ('a')"));
        $this->assertSame('00000', $pdo->errorCode());
        $this->assertSame(Outcome::COMMITTED, $run->commit()->outcome);
    }

    /** @group returning */
    public function testWriteThatReturnsRowsIsChange(): void
    {
        $this->track();
        $this->assertEquals(1, $this->db->selectOne("INSERT INTO entries (name) VALUES ('a') RETURNING id")->id);

        $this->assertMarker(self::ENTRIES);
    }

    public function testOnlyWritesOnAnotherConnectionAreEffects(): void
    {
        $this->track();
        $this->db->connection('other')->table('entries')->lockForUpdate()->get();
        $this->assertNoMarker();

        $this->db->connection('other')->table('entries')->insert(['name' => 'audit']);
        $this->assertMarker(['wrote on another database connection']);
    }

    public function testTrackingContinuesAfterReconnecting(): void
    {
        $this->track();
        $this->db->beginTransaction();
        $this->write('abandoned');
        $this->db->reconnect();
        $this->db->table('entries')->where('id', 99)->delete();
        $this->assertNoMarker();

        $this->write('payment');
        $this->assertMarker(self::ENTRIES);
        $this->assertCommitted(['payment']);
    }

    public function testWritesToIgnoredTableAreNotChanges(): void
    {
        $this->configure('prefix', 'en');
        $run = $this->track(['ignore_tables' => ['tries']]);
        $this->db->table('tries')->insert(['name' => 'received']);
        $this->db->transaction(fn () => $this->db->table('tries')->where('tries.id', 1)->update(['name' => 'failed']));
        $this->db->table('tries')->count();

        $this->assertOutcome(Outcome::ROLLED_BACK, $run->rollBack());
        $this->assertCommitted(['failed']);
    }

    public function testIgnoredTableCountsIfItIsReadFirst(): void
    {
        $guards = [
            fn () => $this->db->table('entries')->where('name', 'a')->exists() || $this->write('a'),
            fn () => [$this->db->connection('other')->select('SELECT 1 FROM extra, entries'), $this->write('b')],
            fn () => $this->db->table('entries')->insertOrIgnore(['name' => 'c']),
            fn () => $this->db->insert("INSERT INTO entries (name) SELECT 'd' FROM entries LIMIT 1"),
        ];
        foreach ($guards as $index => $guard) {
            $run = $this->track(['marker' => "m$index", 'ignore_tables' => ['entries']]);
            $guard();
            $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), steps: self::ENTRIES);
        }
    }

    /** @group mysql */
    public function testAgentDoesNotFreezeTheSnapshot(): void
    {
        $run = $this->track();
        $this->db->beginTransaction();
        $this->write('payment');
        $run->beforeExternalEffect('changed a file');
        $this->observer['db']->table('extra')->insert(['id' => 1]);

        $this->assertSame(1, $this->db->table('extra')->count());
    }

    /** @group mysql */
    public function testAppTransactionCommitsUnderSnapshotIsolation(): void
    {
        $this->db->unprepared('SET autocommit = 1 /*M!101108 , innodb_snapshot_isolation = ON */');
        $this->testEffectInAppTransactionSavesOnlyTheMarker(writeFirst: false, commit: true);
    }

    /** @group mysql */
    public function testSessionKeepsItsSettings(): void
    {
        $this->db->unprepared('SET wait_timeout = 700');
        $this->track();
        $this->db->unprepared('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
        $this->assertNoMarker();
        $this->db->transaction(fn () => $this->write('payment'));
        $this->assertEquals(700, $this->db->selectOne('SELECT @@wait_timeout t')->t);

        $this->db->unprepared('SET autocommit = 0');
        $this->db->table('extra')->insert(['id' => 1]);
        $this->assertSame(0, $this->observer['db']->table('extra')->count());
    }

    /** @group mysql */
    public function testStoredProcedureIsAnEffect(): void
    {
        $this->db->unprepared('CREATE PROCEDURE IF NOT EXISTS commits() COMMIT');
        $run = $this->track();
        $this->db->beginTransaction();
        $this->write('payment');
        $this->db->statement('CALL commits()');
        $this->assertMarker(['called a stored procedure', '(unknown)']);

        $this->assertSame(Step::UNCERTAIN, $run->rollBack()->report->steps[0]['result']);
    }

    /**
     * @group pgsql
     * @testWith ["REPEATABLE READ"]
     *           ["SERIALIZABLE"]
     */
    public function testAppTransactionKeepsItsIsolationLevel(string $level): void
    {
        $run = $this->track();
        foreach (['entries' => ['name' => 'payment'], 'extra' => ['id' => 1]] as $table => $row) {
            $this->db->beginTransaction();
            $this->db->statement("SET TRANSACTION ISOLATION LEVEL $level");
            $this->db->table($table)->insert($row);
            $run->beforeExternalEffect("$table.test", Step::CALL);
            $this->db->commit();
        }
        $run->rollBack();

        $this->assertMarker(['entries', 'entries.test', 'extra', 'extra.test']);
    }

    /** @group pgsql */
    public function testDeferredConstraintFailsTheStatement(): void
    {
        $this->db->statement('ALTER TABLE extra ADD UNIQUE (id) DEFERRABLE INITIALLY DEFERRED');
        $this->track();
        $this->assertFails(fn () => $this->db->statement('INSERT INTO extra VALUES (1), (1)'));
        $this->assertNoMarker();

        $this->db->select("WITH added AS (INSERT INTO entries (name) VALUES ('a')) SELECT 1 WHERE false");
        $this->assertMarker(self::ENTRIES);
    }

    public function testWriteSucceedsAfterErrorThatEndsTheTransaction(): void
    {
        $this->write('old');
        $this->track();
        // Only SQLite has this syntax. Other databases fail with an ordinary error.
        $this->assertFails(fn () => $this->db->insert("INSERT OR ROLLBACK INTO entries (name) VALUES ('old')"));
        $this->write('payment');

        $this->assertMarker(self::ENTRIES);
    }

    private function track(array $fields = []): Run|Outcome
    {
        return $this->begin(['mode' => Ticket::TRACK] + $fields);
    }

    /** Returns what another attempt finds. Unlike a query, it does not wait for SQLite's write lock. */
    private function findMarker(): Outcome
    {
        $ticket = Ticket::fromArray(['marker' => 'm1', 'scope' => 'stripe']);

        return (new Marker(Database::of($this->observer), $ticket))->find();
    }

    private function assertMarker(array $steps): void
    {
        $this->assertOutcome(Outcome::PARTIAL, $this->operate(Ticket::QUERY), earlier: true, steps: $steps);
    }

    private function assertNoMarker(): void
    {
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
    }

    private function assertFails(Closure $statement): void
    {
        try {
            $statement();
        } catch (QueryException) {
            return;
        }
        $this->fail('the statement succeeded');
    }
}
