<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Closure;
use Oncegate\Agent\Effects\OutgoingMessages;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Run;
use RuntimeException;

/** A failed run deletes its marker only if it has left no work. */
final class WorkTest extends DatabaseTestCase
{
    /**
     * @testWith ["failed mail", "absent", "absent"]
     *           ["failed mail, mail", "partial", "partial"]
     *           ["write, failed mail", "partial", "partial"]
     *           ["failed mail, write", "partial", "partial"]
     *           ["failed mail, update nothing, rejected write", "absent", "absent"]
     *           ["failed mail, begin, write, commit", "partial", "partial"]
     *           ["begin, write, failed mail", "absent", "absent"]
     *           ["begin, write, failed mail, roll back", "absent", "absent"]
     *           ["begin, write, failed mail, commit", "partial", "partial"]
     *           ["begin, write, failed mail, roll back, write", "partial", "partial"]
     *           ["write, begin, write, failed mail", "partial", "absent"]
     *           ["switch, begin, write, roll back", "absent", "absent"]
     *           ["switch, begin, write", "absent", "absent"]
     *           ["switch, begin, write, disconnect", "absent", "absent"]
     *           ["switch, begin, write, commit, begin, write, roll back", "partial", "partial"]
     *           ["switch, begin, write, begin, roll back, commit", "partial", "partial"]
     *           ["switch, begin, roll back, write", "partial", "partial"]
     */
    public function testMarkerAfterFailure(string $steps, string $track, string $transaction): void
    {
        foreach (array_intersect_key(compact('track', 'transaction'), self::modes()) as $mode => $expected) {
            $run = $this->begin(['mode' => $mode, 'marker' => $mode]);
            foreach (explode(', ', $steps) as $step) {
                $this->perform($run, $step);
            }
            $outcome = $run->rollBack();
            $this->db->purge('other');
            $this->db->setDefaultConnection('main');

            $this->assertSame($expected, $this->operate(Ticket::QUERY, ['marker' => $mode])->outcome, $mode);
            $this->assertSame($expected === Outcome::ABSENT, $outcome->outcome === Outcome::ROLLED_BACK, $mode);
        }
    }

    public function testOutcomeReportsThatAMailMayRepeat(): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $this->perform($run, 'failed mail');

        $this->assertTrue($run->rollBack()->failed_send);
    }

    /** A job's timeout ends the run from a signal handler. */
    public function testMailInProgressIsWork(): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $outcome = $run->messages->mail(fn () => $run->rollBack());

        $this->assertSame(Outcome::PARTIAL, $outcome->outcome);
    }

    public function testRunDeletesOnlyItsOwnMarker(): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $this->perform($run, 'failed mail');
        $this->observer['db']->table('oncegate_markers')->update(['nonce' => 'another run']);
        $run->rollBack();

        $this->assertSame(Outcome::PARTIAL, $this->operate(Ticket::QUERY)->outcome);
    }

    /** @group pgsql */
    public function testWriteWithoutReplyIsWork(): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $this->perform($run, 'failed mail');
        $insert = 'INSERT INTO entries (name) SELECT pg_terminate_backend(pg_backend_pid())';
        rescue(fn () => $this->db->getPdo()->exec($insert), report: false);

        $this->assertSame(Outcome::PARTIAL, $run->rollBack()->outcome);
    }

    /**
     * @group transaction
     * @testWith ["rollBack", "partial"]
     *           ["commit", "committed"]
     */
    public function testWaitingPushIsSentIfTheTransactionIsLeftOpen(string $end, string $expected): void
    {
        $run = $this->begin(['mode' => Ticket::TRANSACTION]);
        $this->write('received');
        $this->db->beginTransaction();
        $this->write('payment');
        $seenByWorker = collect();
        $this->push(fn () => $seenByWorker->push($this->observer['db']->table('entries')->pluck('name')));
        $outcome = $run->$end();

        $this->assertSame([['received']], $seenByWorker->toArray());
        $this->assertSame($expected, $outcome->outcome);
    }

    /**
     * @group transaction
     * @testWith ["rollBack"]
     *           ["commit"]
     */
    public function testWaitingPushThatFailsAtTheEndIsReported(string $end): void
    {
        $run = $this->begin(['mode' => Ticket::TRANSACTION]);
        $this->write('received');
        $this->db->beginTransaction();
        $this->write('payment');
        $this->push(fn () => throw new RuntimeException());

        $this->assertSame(Outcome::PARTIAL, $run->$end()->outcome);
    }

    /**
     * @testWith ["switch, update nothing", true]
     *           ["switch, rejected write", true]
     *           ["switch, begin, update nothing, commit", true]
     *           ["switch, write", false]
     *           ["write", false]
     *           ["mail", false]
     */
    public function testRetryMustChangeSomething(string $steps, bool $skipped): void
    {
        foreach (array_keys(self::modes()) as $mode) {
            $run = $this->begin(['mode' => $mode, 'marker' => $mode, 'must_work' => true]);
            foreach (explode(', ', $steps) as $step) {
                $this->perform($run, $step);
            }
            $this->db->setDefaultConnection('main');

            $this->assertSame($skipped, $run->commit()->skipped, $mode);
        }
    }

    /** Has the same call stack as Laravel's Queue::push(). */
    private function push(Closure $send): void
    {
        $enqueueUsing = fn () => OutgoingMessages::wrapPush($this, $send)('{}');
        $enqueueUsing();
    }

    private function perform(Run $run, string $step): void
    {
        match ($step) {
            'mail' => $run->messages->mail(fn () => null),
            'failed mail' => rescue(
                fn () => $run->messages->mail(fn () => throw new RuntimeException()),
                report: false,
            ),
            'write' => $this->write(uniqid()),
            'rejected write' => rescue(fn () => $this->db->table('entries')->insert(['name' => null]), report: false),
            'update nothing' => $this->db->table('entries')->where('id', 0)->update(['name' => '']),
            'begin' => $this->db->beginTransaction(),
            'commit' => $this->db->commit(),
            'roll back' => $this->db->rollBack(),
            'switch' => $this->db->setDefaultConnection('other'),
            'disconnect' => $this->db->disconnect(),
        };
    }
}
