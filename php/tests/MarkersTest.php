<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;

final class MarkersTest extends DatabaseTestCase
{
    /** @group transaction */
    public function testQueryFollowsTheRun(): void
    {
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
        $run = $this->begin();
        $this->assertOutcome(Outcome::BUSY, $this->operate(Ticket::QUERY));
        $run->commit();
        $this->assertOutcome(Outcome::COMMITTED, $this->operate(Ticket::QUERY), earlier: true);
    }

    public function testCheckDoesNotCreateTheTable(): void
    {
        $this->db->statement('DROP TABLE oncegate_markers');

        foreach ([Ticket::PRUNE, Ticket::CHECK] as $operation) {
            $this->assertSame('missing_table', $this->operate($operation)->error);
        }
        foreach ([Ticket::INSTALL, Ticket::INSTALL, Ticket::CHECK] as $operation) {
            $this->assertOutcome(Outcome::OK, $this->operate($operation));
        }
    }

    /** @dataProvider modes */
    public function testFirstRunCreatesTheTableAndCanBeRetried(string $mode): void
    {
        $this->db->statement('DROP TABLE oncegate_markers');
        $attempt = ['mode' => $mode, 'since' => 1];

        $this->assertOutcome(Outcome::ROLLED_BACK, $this->begin($attempt)->rollBack());
        $this->assertOutcome(Outcome::COMMITTED, $this->begin($attempt + ['in_doubt' => true])->commit());
    }

    /**
     * @testWith ["DROP TABLE"]
     *           ["DELETE FROM"]
     */
    public function testLostMarkerIsNotReportedAsAbsent(string $statement): void
    {
        $this->begin(['since' => 1])->commit();
        $this->db->statement("$statement oncegate_markers");
        $retry = ['since' => 1, 'in_doubt' => true];

        $this->assertSame(Outcome::PARTIAL, $this->operate(Ticket::QUERY, $retry)->outcome);
        $this->assertSame(Outcome::PARTIAL, $this->begin($retry)->outcome);
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY, ['since' => PHP_INT_MAX] + $retry));
    }

    /** A schema dump creates the table without its rows. */
    public function testCheckRecordsTheAgeOfAnEmptyTable(): void
    {
        $this->db->statement('DELETE FROM oncegate_markers');
        $this->assertOutcome(Outcome::OK, $this->operate(Ticket::CHECK));
        $attempt = ['since' => (int) (microtime(true) * 1000), 'in_doubt' => true];
        usleep(2000);

        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY, $attempt));
    }

    /** @dataProvider modes */
    public function testAppsWithDifferentTablePrefixesEachRunAnEventOnce(string $mode): void
    {
        $ticket = ['mode' => $mode, 'marker' => uniqid()];
        foreach (['', 'shop_', '2nd-Shop_'] as $prefix) {
            $this->configure('prefix', $prefix);
            $this->assertOutcome(Outcome::COMMITTED, $this->begin($ticket)->commit());
            $this->assertOutcome(Outcome::COMMITTED, $this->begin($ticket), earlier: true);
        }
    }

    public function testUnusableDatabaseIsReported(): void
    {
        $this->configure('url', 'pgsql://127.0.0.1:1/shop');
        $this->assertSame('database_unreachable', $this->begin()->error);
        $this->configure('url', 'sqlsrv://127.0.0.1:1/shop');
        $this->assertSame('unsupported_database', $this->begin()->error);
    }

    public function testCheckRefusesDoctrine(): void
    {
        $this->observer->alias('em', 'Doctrine\ORM\EntityManagerInterface');

        $this->assertOutcome(Outcome::ERROR, $this->operate(Ticket::CHECK), error: 'doctrine');
    }

    public function testExpiredMarkerDoesNotReturnAfterRollback(): void
    {
        $this->begin()->commit();
        $this->ageMarkers(7200);

        $this->assertOutcome(Outcome::COMMITTED, $this->begin(['retention' => 0]), earlier: true);
        $this->assertOutcome(Outcome::COMMITTED, $this->begin(['retention' => 86400]), earlier: true);
        $this->assertOutcome(Outcome::ROLLED_BACK, $this->begin(['retention' => 3600])->rollBack());
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
    }

    public function testRunThatOutlastsTheRetentionStaysPartial(): void
    {
        $run = $this->begin(['retention' => 3600]);
        $run->beforeExternalEffect('sent mail');
        $this->ageMarkers(7200);

        $this->assertOutcome(Outcome::PARTIAL, $run->rollBack(), effect: 'sent mail');
    }

    /**
     * @testWith ["query"]
     *           ["prune"]
     */
    public function testSideRecordExpires(string $operation): void
    {
        $run = $this->begin();
        $this->db->beginTransaction();
        $this->write('payment');
        $run->beforeExternalEffect('sent mail');
        $run->rollBack();
        $this->ageMarkers(7200);

        $this->operate($operation, ['retention' => 86400]);
        $this->assertSame(Outcome::PARTIAL, $this->operate(Ticket::QUERY)->outcome);
        $this->operate($operation, ['retention' => 3600]);
        $this->assertSame(Outcome::ABSENT, $this->operate(Ticket::QUERY)->outcome);
    }

    public function testPruneDeletesOnlyExpiredMarkersOfTheScope(): void
    {
        $this->begin(['marker' => 'expired'])->commit();
        $this->begin(['marker' => 'namespace', 'namespace' => 'staging'])->commit();
        $this->begin(['marker' => 'scope', 'scope' => 'github'])->commit();
        $run = $this->begin(['marker' => 'partial']);
        $run->beforeExternalEffect('sent mail');
        $run->rollBack();
        $this->ageMarkers(7200);
        $this->begin(['marker' => 'recent'])->commit();

        $this->assertOutcome(Outcome::OK, $this->operate(Ticket::PRUNE, ['retention' => 3600]));
        $remaining = $this->db->table('oncegate_markers')->orderBy('id')->pluck('id')->all();
        $this->assertSame(['created', 'namespace', 'recent', 'scope'], $remaining);
    }
}
