<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Illuminate\Database\QueryException;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use PDO;
use RuntimeException;

final class RunTest extends DatabaseTestCase
{
    /** @group transaction */
    public function testWritesCommitWithTheMarker(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->db->transaction(fn () => $this->write('enrolment'));
        $this->assertCommitted([]);

        $this->assertOutcome(Outcome::COMMITTED, $run->commit('result'));
        $this->assertCommitted(['payment', 'enrolment']);
        $this->assertNull(Run::current());
        $this->assertOutcome(Outcome::COMMITTED, $this->begin(), earlier: true);
        $this->assertSame('result', $this->begin()->result);
    }

    /** @group transaction */
    public function testRollbackReportsTheCauseWithoutItsMessage(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->db->beginTransaction();
        $cause = new RuntimeException('secret');

        $exception = ['class' => RuntimeException::class, 'file' => __FILE__, 'line' => $cause->getLine()];
        $this->assertOutcome(Outcome::ROLLED_BACK, $run->rollBack($cause), exception: $exception);
        $this->assertOutcome(Outcome::COMMITTED, $this->begin()->commit());
        $this->assertCommitted([]);
    }

    /** @group transaction */
    public function testCommitRequiresTheRunsOwnMarker(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->db->table('oncegate_markers')->update(['nonce' => 'another run']);

        $this->assertSame(Outcome::ROLLED_BACK, $run->commit()->outcome);
        $this->assertCommitted([]);
    }

    public function testCommitWithoutMarkerLetsTheEventRunAgain(): void
    {
        $run = $this->begin();
        $this->write('progress');
        $run->commitWithoutMarker();

        $this->assertCommitted(['progress']);
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
    }

    public function testExpiredTicketStartsNoRun(): void
    {
        $this->assertOutcome(Outcome::ERROR, $this->begin(['deadline' => time()]), error: 'expired_ticket');
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
    }

    public function testOpenTransactionStartsNoRun(): void
    {
        $this->db->beginTransaction();
        $this->assertOutcome(Outcome::ERROR, $this->begin(), error: 'unsupported_database');
    }

    public function testAppTransactionsNestAndRollBack(): void
    {
        $run = $this->begin();
        $this->assertFalse($this->db->getPdo()->inTransaction());
        $this->db->transaction(function (): void {
            $this->assertTrue($this->db->getPdo()->inTransaction());
            $this->db->afterCommit(fn () => $this->write('after commit'));
            $this->write('outer');
            $this->db->beginTransaction();
            $this->write('inner');
            $this->db->rollBack();
        });
        $this->db->unprepared('BEGIN');
        $this->write('raw');
        $this->db->unprepared('ROLLBACK');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit());
        $this->assertCommitted(['outer', 'after commit']);
    }

    public function testUnfinishedAppTransactionIsDiscarded(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->db->beginTransaction();
        $this->write('unfinished');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit());
        $this->assertCommitted(['payment']);
    }

    public function testAppContinuesAfterUniqueViolation(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->writeDuplicate('payment');
        $this->write('enrolment');
        $this->db->transaction(fn () => $this->writeDuplicate('payment'));
        $this->write('receipt');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit());
        $this->assertCommitted(['payment', 'enrolment', 'receipt']);
    }

    public function testEffectCommitsTheWorkSoFar(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $run->beforeExternalEffect('sent mail');
        $run->beforeExternalEffect('changed a file');

        $this->assertCommitted(['payment']);
        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'sent mail');
        $this->assertOutcome(Outcome::PARTIAL, $this->begin(), earlier: true, effect: 'sent mail');
    }

    /**
     * @testWith [true]
     *           [false]
     */
    public function testEffectDoesNotCommitHalfOfAppTransaction(bool $writeFirst): void
    {
        $run = $this->begin();
        $this->db->beginTransaction();
        if ($writeFirst) {
            $this->write('debit');
        }
        $run->beforeExternalEffect('sent mail');
        $this->write('credit');

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'sent mail');
        $this->assertCommitted([]);
        $this->assertOutcome(Outcome::PARTIAL, $this->begin(), earlier: true, effect: 'sent mail');
    }

    public function testAppTransactionWithEffectCommitsWhenItEnds(): void
    {
        $run = $this->begin();
        $this->db->transaction(function () use ($run): void {
            $this->write('payment');
            $run->beforeExternalEffect('sent mail');
            $this->write('enrolment');
        });

        $this->assertCommitted(['payment', 'enrolment']);
        $this->assertOutcome(Outcome::COMMITTED, $run->commitWithoutMarker(), effect: 'sent mail');
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
    }

    public function testLastInsertIdSurvivesTheAgentsStatements(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->db->table('entries')->insert(['name' => 'enrolment']);
        $run->beforeExternalEffect('sent mail');

        $this->assertSame('2', $this->db->getPdo()->lastInsertId());
        $this->assertSame(3, $this->write('receipt'));
    }

    /** @group transaction */
    public function testReadsGoToThePrimaryDuringTheRun(): void
    {
        $replica = new PDO('sqlite::memory:');
        $this->db->connection()->setReadPdo($replica);
        $run = $this->begin();
        $this->write('payment');

        $this->assertSame(1, $this->db->table('entries')->count());
        $run->commit();
        $this->assertSame($replica, $this->db->getReadPdo());
    }

    public function testWriteOnAnotherConnectionIsAnEffect(): void
    {
        $run = $this->begin();
        $this->db->connection('other')->table('entries')->count();
        $this->assertFalse($run->hasTakenEffect());

        $this->db->connection('other')->table('entries')->insert(['name' => 'audit']);
        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'entries');
    }

    /** @group transaction */
    public function testAppSeesItsWritesOnAnotherConnection(): void
    {
        $this->db->statement('CREATE TABLE extra (id int)');
        $other = $this->db->connection('other');
        $run = $this->begin();
        $this->write('payment');
        $other->table('extra')->count();
        $this->assertFalse($run->hasTakenEffect());

        $this->assertSame(1, $other->table('entries')->count());
        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'read a changed table on another connection');
    }

    /** @group transaction */
    public function testAppSeesItsWritesAfterReconnecting(): void
    {
        $run = $this->begin();
        $this->write('payment');
        $this->db->reconnect();

        $this->assertSame(1, $this->db->table('entries')->count());
        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'reconnected to the database');
    }

    public function testSchemaChangeIsAnEffect(): void
    {
        $run = $this->begin();
        $this->db->statement('CREATE TABLE extra (id int)');

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'changed the database schema');
    }

    public function testBackslashInStringDoesNotHideAnEffect(): void
    {
        $run = $this->begin();
        $path = $this->db->getPdo()->quote('C:\\');
        $this->db->unprepared("DELETE FROM entries WHERE name = $path; CREATE TABLE extra (a char DEFAULT 'a')");

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'changed the database schema');
    }

    public function testPersistentConnectionWithTablePrefix(): void
    {
        $this->configure('options', [PDO::ATTR_PERSISTENT => true]);
        $this->configure('prefix', 'en');
        $run = $this->begin();
        $this->db->beginTransaction();
        $this->db->table('tries')->insert(['name' => 'payment']);
        $run->beforeExternalEffect('sent mail');

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'sent mail');
        $this->assertCommitted([]);
    }

    private function writeDuplicate(string $name): void
    {
        try {
            $this->write($name);
            $this->fail('the duplicate was accepted');
        } catch (QueryException $error) {
            $this->assertStringStartsWith('23', $error->getCode());
        }
    }
}
