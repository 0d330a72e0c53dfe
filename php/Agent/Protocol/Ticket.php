<?php

declare(strict_types=1);

namespace Oncegate\Agent\Protocol;

/** An instruction from oncegate to the agent. docs/internals/agent.md describes the fields. */
final class Ticket
{
    public const VERSION = 1;

    public const RUN = 'run';
    public const QUERY = 'query';
    public const CANCEL = 'cancel';
    public const INSTALL = 'install';
    public const PRUNE = 'prune';
    public const CHECK = 'check';

    public const TRACK = 'track';
    public const TRANSACTION = 'transaction';

    public string $operation = self::RUN;
    public string $mode = self::TRANSACTION;
    /** @var list<string> The tables whose writes are not changes, unless the run reads them first. */
    public array $ignore_tables = [];
    public string $nonce;
    /** The Unix time from which a run may no longer start, or make its first change. */
    public int $deadline = PHP_INT_MAX;
    public string $namespace = '';
    public string $scope = '';
    public string $event = '';
    /** The primary key of the event's row in the marker table. */
    public string $marker = '';
    /** The nonce of the run that a cancel ticket prevents from starting. */
    public string $cancels = '';
    /** The seconds for which a marker is valid, or 0 for no limit. */
    public int $retention = 0;
    /** When the first attempt that may have written the marker began, in Unix milliseconds, or 0 if unknown. */
    public int $since = 0;
    /** Whether that attempt is an earlier one. */
    public bool $in_doubt = false;
    /** Whether an operator is retrying a partial event, which a run without work must not mark as done. */
    public bool $must_work = false;
    /** The seconds for which the transaction may be idle, or 0 to keep the database's setting. */
    public int $timeout = 0;
    /** The SHA-256 digest of the request body, in hex. */
    public string $body = '';
    /** Whether the request body is a multipart form. */
    public bool $multipart = false;
    public string $method = '';
    public string $url = '/';
    /** @var list<array{int, int}> The inclusive ranges of HTTP statuses for which the agent commits. */
    public array $success = [[200, 299]];

    /** Builds a ticket from trusted fields, and ignores those that the agent does not use. */
    public static function fromArray(array $fields): self
    {
        $ticket = new self();
        $ticket->nonce = bin2hex(random_bytes(16));
        foreach (get_object_vars($ticket) as $name => $default) {
            $ticket->$name = $fields[$name] ?? $default;
        }

        return $ticket;
    }

    /** Parses an Oncegate-Ticket header. Returns null if it is incomplete, or its signature or version is wrong. */
    public static function verify(string $header, Key $key): ?self
    {
        $fields = $key->verify('ticket', $header);
        $complete = isset($fields['version'], $fields['nonce'], $fields['deadline']);

        return $complete && $fields['version'] === self::VERSION ? self::fromArray($fields) : null;
    }

    public function hasExpired(): bool
    {
        return time() >= $this->deadline;
    }

    public function commitsOn(int $status): bool
    {
        foreach ($this->success as [$low, $high]) {
            if ($status >= $low && $status <= $high) {
                return true;
            }
        }

        return false;
    }
}
