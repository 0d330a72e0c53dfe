<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Protocol\Key;
use Oncegate\Agent\Protocol\Ticket;
use PHPUnit\Framework\TestCase;

final class TicketTest extends TestCase
{
    private const FIELDS = ['version' => 1, 'nonce' => 'n', 'deadline' => 1, 'success' => [[200, 201], [204, 204]]];

    public function testSignedTicketIsAccepted(): void
    {
        $ticket = Ticket::verify(self::key('a')->sign('ticket', self::FIELDS), self::key('a'));

        $this->assertSame('n', $ticket->nonce);
        $this->assertSame([200, 201, 204], array_values(array_filter(range(100, 599), [$ticket, 'commitsOn'])));
    }

    /** @dataProvider invalidHeaders */
    public function testInvalidTicketIsRejected(string $header): void
    {
        $this->assertNull(Ticket::verify($header, self::key('a')));
    }

    public static function invalidHeaders(): array
    {
        $key = self::key('a');

        return [
            'empty' => [''],
            'unsigned' => [strtok($key->sign('ticket', self::FIELDS), '.')],
            'altered' => ['ICAg' . $key->sign('ticket', self::FIELDS)],
            'another key' => [self::key('b')->sign('ticket', self::FIELDS)],
            'an outcome' => [$key->sign('outcome', self::FIELDS)],
            'another version' => [$key->sign('ticket', ['version' => 2] + self::FIELDS)],
            'no deadline' => [$key->sign('ticket', ['deadline' => null] + self::FIELDS)],
        ];
    }

    public function testShortKeyIsRejected(): void
    {
        $this->assertNull(Key::fromString(str_repeat('a', 31) . "\n"));
    }

    private static function key(string $letter): Key
    {
        return Key::fromString(str_repeat($letter, 32));
    }
}
