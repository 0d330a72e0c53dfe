<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;

/** @group sqlite */
final class SqliteTest extends DatabaseTestCase
{
    public function testTransactionIsRefusedOutsideAScan(): void
    {
        $this->assertOutcome(Outcome::ERROR, $this->operate(Ticket::CHECK, ['scan' => false]), error: 'single_writer');
        $this->assertOutcome(Outcome::ERROR, $this->begin(['scan' => false]), error: 'single_writer');
        $this->assertOutcome(Outcome::COMMITTED, $this->begin(['scan' => false, 'mode' => Ticket::TRACK])->commit());
    }

    /**
     * @testWith ["track"]
     *           ["transaction"]
     */
    public function testImmediateTransactionOnAnotherConnectionDoesNotDeadlock(string $mode): void
    {
        $other = $this->db->connection('other');
        $other->unprepared('PRAGMA busy_timeout = 0');
        $run = $this->begin(compact('mode'));
        $other->unprepared('BEGIN IMMEDIATE TRANSACTION');
        $this->assertTrue($run->hasTakenEffect(), 'the marker cannot be saved once the other connection has the lock');
        $other->table('entries')->insert(['name' => 'payment']);
        $other->unprepared('COMMIT');

        $this->assertOutcome(Outcome::COMMITTED, $run->commit(), effect: 'entries');
        $this->assertCommitted(['payment']);
    }
}
