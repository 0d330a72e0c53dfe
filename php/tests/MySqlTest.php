<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Queries\Sql;

/** @group mysql */
final class MySqlTest extends DatabaseTestCase
{
    public function testWriteToMyIsamTableIsAnEffect(): void
    {
        $this->db->statement('CREATE TABLE extra (id int) ENGINE MyISAM');
        $run = $this->begin();
        $this->db->table('extra')->count();
        $this->assertFalse($run->hasTakenEffect());

        $this->db->table('extra')->insert(['id' => 1]);
        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'wrote to a table that is not InnoDB');
    }

    public function testMyIsamMarkerTableIsUnsupported(): void
    {
        $this->db->statement('ALTER TABLE oncegate_markers ENGINE MyISAM');

        $this->assertOutcome(Outcome::ERROR, $this->operate(Ticket::CHECK), error: 'unsupported_database');
    }

    public function testBackslashFollowsTheSqlMode(): void
    {
        $effect = fn () => Sql::on($this->db->getPdo(), "SELECT 'C:\\'; COMMIT; -- '")->externalEffect();
        $this->assertNull($effect());

        $this->db->unprepared("SET sql_mode = 'NO_BACKSLASH_ESCAPES'");
        $this->assertNotNull($effect());
    }

    public function testCommitInStoredProcedureLeavesPartialMarker(): void
    {
        $this->db->unprepared('CREATE PROCEDURE IF NOT EXISTS commits() COMMIT');
        $run = $this->begin();
        $this->write('payment');
        $this->db->statement('CALL commits()');

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'ran SQL that committed the transaction');
    }

    public function testSessionSettingsAreRestored(): void
    {
        $this->db->unprepared('SET wait_timeout = 700, innodb_lock_wait_timeout = 7');
        $settings = fn () => $this->db->selectOne("SELECT CONCAT(@@wait_timeout, ' ', @@innodb_lock_wait_timeout) s");
        $run = $this->begin(['timeout' => 300]);
        $this->assertSame('300 7', $settings()->s);
        $this->write('payment');
        $this->write('enrolment');
        $run->commit();
        $this->assertSame('700 7', $settings()->s);
    }

    public function testRunBeginsOnConnectionThatTheServerClosed(): void
    {
        $this->observer['db']->unprepared('KILL ' . $this->db->selectOne('SELECT CONNECTION_ID() id')->id);

        $this->assertOutcome(Outcome::COMMITTED, $this->begin()->commit());
    }

    public function testHandlerMaySwitchDatabase(): void
    {
        $run = $this->begin();
        $this->db->unprepared('USE information_schema');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit());
    }
}
