<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Outcome;

/** @group pgsql */
final class PostgresTest extends DatabaseTestCase
{
    public function testFailedCommitIsReportedAsRollback(): void
    {
        $this->db->statement('CREATE TABLE extra (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)');
        $run = $this->begin();
        $this->db->statement('INSERT INTO extra VALUES (1), (1)');

        $this->assertSame(Outcome::ROLLED_BACK, $run->commit()->outcome);
    }

    public function testAppTransactionMaySetItsIsolationLevel(): void
    {
        $run = $this->begin();
        $this->db->transaction(function (): void {
            $this->db->statement('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
            $this->assertSame('serializable', $this->show('transaction_isolation'));
        });

        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'ran SQL that a rollback may not undo');
    }

    public function testSessionSettingsAreRestored(): void
    {
        $this->db->unprepared("SET lock_timeout = '7s'");
        $run = $this->begin(['timeout' => 300]);
        $this->assertSame('7s', $this->show('lock_timeout'));
        $this->assertSame('5min', $this->show('idle_in_transaction_session_timeout'));
        $run->commit();
        $this->assertSame('0', $this->show('idle_in_transaction_session_timeout'));
    }

    public function testRunBeginsOnConnectionThatTheServerClosed(): void
    {
        $pid = $this->db->selectOne('SELECT pg_backend_pid() pid')->pid;
        $this->observer['db']->select("SELECT pg_terminate_backend($pid, 60000)");
        $this->assertOutcome(Outcome::COMMITTED, $this->begin()->commit());
    }

    public function testRunWithEffectSucceedsAfterLosingItsConnection(): void
    {
        $run = $this->begin();
        $run->beforeExternalEffect('sent mail');
        $pid = $this->db->selectOne('SELECT pg_backend_pid() pid')->pid;
        $this->observer['db']->select("SELECT pg_terminate_backend($pid, 60000)");

        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'sent mail');
        $this->assertOutcome(Outcome::COMMITTED, $this->begin(['marker' => 'next'])->commit());
    }

    public function testHandlerMaySwitchSchema(): void
    {
        $run = $this->begin();
        $this->db->statement('SET search_path = tenant');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit());
    }

    private function show(string $setting): string
    {
        return $this->db->getPdo()->query("SHOW $setting")->fetchColumn();
    }
}
