<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;

/** @group sqlite */
final class SqliteTest extends DatabaseTestCase
{
    public function testTransactionIsRefused(): void
    {
        $transaction = ['mode' => Ticket::TRANSACTION];
        $this->assertOutcome(Outcome::ERROR, $this->operate(Ticket::CHECK, $transaction), error: 'single_writer');
        $this->assertOutcome(Outcome::ERROR, $this->begin($transaction), error: 'single_writer');
        $this->assertOutcome(Outcome::COMMITTED, $this->begin()->commit());
    }

    public function testImmediateTransactionOnAnotherConnectionDoesNotDeadlock(): void
    {
        $other = $this->db->connection('other');
        $other->unprepared('PRAGMA busy_timeout = 0');
        $run = $this->begin();
        $other->unprepared('BEGIN IMMEDIATE TRANSACTION');
        $this->assertTrue($run->hasTakenEffect(), 'the marker cannot be saved once the other connection has the lock');
        $other->table('entries')->insert(['name' => 'payment']);
        $other->unprepared('COMMIT');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'entries');
        $this->assertCommitted(['payment']);
    }
}
