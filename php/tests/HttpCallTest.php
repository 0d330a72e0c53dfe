<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use GuzzleHttp\Client;
use GuzzleHttp\Handler\MockHandler;
use GuzzleHttp\HandlerStack;
use GuzzleHttp\Middleware;
use GuzzleHttp\Psr7\Response;
use Oncegate\Agent\Effects\Effects;
use Oncegate\Agent\Effects\HttpCall;
use Oncegate\Agent\Hooks\Hooks;
use Oncegate\Agent\Protocol\Ticket;

final class HttpCallTest extends DatabaseTestCase
{
    public static function setUpBeforeClass(): void
    {
        if (!is_dir(__DIR__ . '/../vendor')) {
            require_once 'GuzzleHttp/autoload.php';
        }
        new Hooks(HttpCall::GUZZLE_HOOKS, fn () => self::fail(Effects::UNHOOKED));
    }

    /**
     * @testWith [[303, 404], "uncertain"]
     *           [[503, 409], "uncertain"]
     *           [[303, 200], "done"]
     *           [[409], "rejected"]
     */
    public function testCallIsRejectedOnlyIfItWasSentOnce(array $statuses, string $result): void
    {
        $responses = array_map(fn (int $status) => new Response($status, ['Location' => '/parcels/1']), $statuses);
        $stack = HandlerStack::create(new MockHandler($responses));
        $isUnavailable = fn ($tries, $request, $response) => $response->getStatusCode() === 503;
        $stack->push(Middleware::retry($isUnavailable, fn () => 0));
        $run = $this->begin(['mode' => Ticket::TRACK]);

        (new Client(['handler' => $stack, 'http_errors' => false]))->post('https://carrier.example/parcels');

        $this->assertSame([$result], array_column($run->rollBack()->report->steps, 'result'));
    }
}
