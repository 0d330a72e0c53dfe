<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use DomainException;
use Oncegate\Agent\Protocol\Key;
use Oncegate\Agent\Protocol\Outcome;
use Oncegate\Agent\Protocol\Ticket;

final class AgentTest extends DatabaseTestCase
{
    private const SECRET = 'the-transaction-key-of-the-unit-tests';

    /**
     * The agent must respond to query and check tickets with 200, even to report an error. A web
     * server that replaces error pages would drop the outcome header.
     */
    public function testOperationsWithoutHandlerRespondWith200(): void
    {
        $run = $this->begin();
        $run->beforeExternalEffect('sent mail');
        $run->rollBack();
        [$status, $outcome] = $this->send(['operation' => Ticket::QUERY]);
        $this->assertSame([200, Outcome::PARTIAL], [$status, $outcome['outcome']]);

        $this->db->statement('DROP TABLE oncegate_markers');
        [$status, $outcome] = $this->send(['operation' => Ticket::CHECK]);
        $this->assertSame([200, 'missing_table'], [$status, $outcome['error']]);
        [$status, $outcome] = $this->send(['operation' => Ticket::RUN, 'deadline' => 1]);
        $this->assertSame([503, 'expired_ticket'], [$status, $outcome['error']]);
    }

    /** Anyone can add a ticket to the request for a page, so a shared cache must not store the rejection. */
    public function testRejectionOfForgedTicketIsNotCacheable(): void
    {
        $response = $this->serve("GET / HTTP/1.0\r\nOncegate-Ticket: forged\r\n\r\n");

        $this->assertStringContainsString('403 Forbidden', $response);
        $this->assertStringContainsString('Cache-Control: no-store', $response);
    }

    public function testExceptionBehindSuccessfulResponseIsReported(): void
    {
        [, $outcome] = $this->send([]);

        $this->assertSame(Outcome::COMMITTED, $outcome['outcome']);
        $this->assertSame(DomainException::class, $outcome['exception']['class'] ?? null);
        $this->assertCommitted(['payment']);
    }

    /** Sends a ticket to server.php, and returns the response's status and the outcome's fields. */
    private function send(array $fields): array
    {
        $key = Key::fromString(self::SECRET);
        $ticket = $key->sign('ticket', $fields + self::commonFields() + [
            'version' => Ticket::VERSION, 'nonce' => 'n1', 'deadline' => PHP_INT_MAX,
            'method' => 'GET', 'body' => hash('sha256', ''),
        ]);
        $response = $this->serve("GET /_oncegate/agent HTTP/1.0\r\nOncegate-Ticket: $ticket\r\n\r\n");
        preg_match('/^Oncegate-Outcome: (\S+)/m', $response, $header);

        return [(int) explode(' ', $response)[1], $key->verify('outcome', $header[1] ?? '')];
    }

    /** Runs server.php for one HTTP request, and returns the response. */
    private function serve(string $request): string
    {
        $keyFile = tmpfile();
        fwrite($keyFile, self::SECRET);
        $env = [
            'KEY_FILE' => stream_get_meta_data($keyFile)['uri'],
            'APP_CONFIG' => json_encode($this->app['config']->all()),
        ];
        $command = [PHP_BINARY, '-d', 'opcache.enable=0', '-S', '127.0.0.1:0', 'server.php'];
        $server = proc_open($command, [2 => ['pipe', 'w']], $pipes, __DIR__, $env + getenv());
        try {
            $banner = (string) fgets($pipes[2]);
            $this->assertSame(1, preg_match('/127\.0\.0\.1:\d+/', $banner, $address), $banner);
            $connection = stream_socket_client("tcp://$address[0]");
            fwrite($connection, $request);

            return stream_get_contents($connection);
        } finally {
            proc_terminate($server);
            proc_close($server);
        }
    }
}
