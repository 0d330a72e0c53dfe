<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Report;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Steps\Steps;
use RuntimeException;

final class StepsTest extends DatabaseTestCase
{
    /**
     * @testWith ["main"]
     *           ["other"]
     */
    public function testLoopIsCollapsedByResult(string $name): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $connection = $this->db->connection($name);
        $connection->beginTransaction();
        foreach (range(1, 5) as $i) {
            $connection->beginTransaction();
            $connection->table('entries')->insert([['name' => "a$i"], ['name' => "b$i"]]);
            $i % 2 === 0 ? $connection->rollBack() : $connection->commit();
        }
        $connection->commit();

        $steps = $run->rollBack()->report->steps;
        $this->assertEquals([Step::SAVED => 3, Step::ROLLED_BACK => 2], array_column($steps, 'times', 'result'));
        $this->assertEquals([Step::SAVED => 6, Step::ROLLED_BACK => 4], array_column($steps, 'rows', 'result'));
    }

    public function testListsWritesInOrderWithTheirResults(): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $this->write('payment');
        rescue(fn () => $this->write('payment'), null, false);
        $this->db->beginTransaction();
        $this->db->table('entries')->delete();
        $this->db->rollBack();
        $this->db->table('entries')->update(['name' => 'failed']);

        $lines = array_map(fn (array $step) => "$step[verb] $step[result]", $run->rollBack()->report->steps);
        $this->assertSame(['insert saved', 'insert rejected', 'delete rolled_back', 'update saved'], $lines);
    }

    /**
     * @testWith [["uncertain", "done", "uncertain"], ["done", "uncertain"]]
     *           [["done", "uncertain", "done"], ["uncertain", "done"]]
     */
    public function testLastCallToAHostIsListedLast(array $results, array $listed): void
    {
        $steps = new Steps();
        foreach ($results as $result) {
            $steps->end(new Step(Step::CALL, 'carrier.example', 'POST'), $result);
        }

        $this->assertSame($listed, array_column($steps->report()->steps, 'result'));
    }

    public function testMarkerHasTheExceptionButNoValues(): void
    {
        $run = $this->begin(['mode' => Ticket::TRACK]);
        $this->write('Lovelace');
        $report = $run->rollBack(new RuntimeException('Lovelace'))->report;

        $this->assertSame(RuntimeException::class, $this->operate(Ticket::QUERY)->report->exception['class']);
        $this->assertStringNotContainsString('Lovelace', $report->toJson());
    }

    /** @dataProvider modes */
    public function testRetryWithoutWorkLeavesNoMarker(string $mode): void
    {
        $run = $this->begin(['mode' => $mode, 'must_work' => true]);

        $this->assertOutcome(Outcome::ROLLED_BACK, $run->commit(), skipped: true);
        $this->assertOutcome(Outcome::ABSENT, $this->operate(Ticket::QUERY));
    }

    /** @dataProvider modes */
    public function testRecordingKeepsTheLastJsonError(string $mode): void
    {
        $run = $this->begin(['mode' => $mode]);
        json_decode('not JSON');
        $this->db->transaction(function () use ($run): void {
            $this->write('received');
            $run->messages->mail(fn () => null);
        });

        $this->assertSame(JSON_ERROR_SYNTAX, json_last_error());
    }

    public function testShortReportKeepsTheFailedStep(): void
    {
        $write = ['kind' => Step::WRITE, 'name' => 'orders', 'result' => Step::SAVED];
        $call = ['kind' => Step::CALL, 'name' => 'api.example', 'result' => Step::REJECTED];
        $report = new Report([...array_fill(0, 99, $write), $call]);

        $this->assertSame(['steps' => [$write, $call], 'omitted' => 98], $report->toArray(150));
    }

    public function testMessageHasOnlyTheHostOfEachUrl(): void
    {
        $cases = [
            "error 28 (see https://curl.se/a.html)\nfor http://a.test:81/b?c" => 'error 28 (see curl.se) for a.test',
            '`POST https://user:p@ss@a.test/v1/(x)/y?to=b@c.test` failed' => '`POST a.test` failed',
            '{"next":"https:\/\/a.test\/reset?token=1"}' => '{"next":"a.test"}',
            'no cache entry page_https://a.test/secret' => 'no cache entry page_a.test',
            'https:\\\\\\/\\\\\\/a.test\\\\\\/secret' => 'a.test',
            'next=https%3A%2F%2Fuser%3Apass%40a.test%2Fsecret' => 'next=a.test',
            'redis://:secret@[::1]:6379/0' => '[::1]',
            'error 3 for https://a.test:81/b?name=Ann Lee&token=secret' => 'error 3 for a.test',
            'https://a.test/b?from=2026-01-01 10:00:00&token=secret timed out' => 'a.test timed out',
            '`GET https://a.test/b?name=Ann Lee` failed' => '`GET a.test` failed',
            'fopen(https://a.test/Ann Lee.pdf): failed with HTTP/1.1 400' => 'fopen(a.test failed with HTTP/1.1 400',
            'https://a.test/b returned {"error":"n/a"}' => 'a.test returned {"error":"n/a"}',
            'https://a.test/b redirects to https://b.test/c' => 'a.test redirects to b.test',
        ];
        foreach ($cases as $message => $expected) {
            $fields = (new Report())->causedBy(new RuntimeException($message))->toArray();
            $this->assertSame($expected, $fields['message']);
        }
    }
}
