<?php

declare(strict_types=1);

namespace Oncegate;

/** oncegate, or its store, did not answer in time. */
final class Unavailable extends \RuntimeException
{
}

/** A call was invalid (code 400) or forbidden (401, 403). Asking again is of no use. */
final class Refused extends \RuntimeException
{
}

/**
 * The client of oncegate's claims API, for PHP 8.0 and later. It needs this file alone.
 *
 *     $gate = new Oncegate\Client;
 *     $claim = $gate->begin('enrol', $message->id);
 *     if ($claim['result'] === 'run') {
 *         enrol($message);
 *         $gate->settle($claim['handle'], 'done');
 *     }
 *     in_array($claim['result'], ['run', 'done']) ? $message->ack() : $message->nack();
 *
 * Claims live by the Client's connection: keep it until they are settled. A call is repeated
 * until it is answered, or throws Unavailable. Fields and replies are those of docs/guides/jobs.md.
 */
final class Client
{
    private string $address;

    private string $token;

    /** @var resource|null */
    private $connection;

    /** The process that made the connection: a fork makes its own. */
    private int $pid = 0;

    /**
     * @param  string|null  $address  unix:/path or host:port; null: ONCEGATE_CLAIMS, else the package's socket
     * @param  string|null  $token  one of claims_tokens; null: ONCEGATE_CLAIMS_TOKEN, if there is one
     * @param  float  $timeout  the seconds that a call may take, beyond a `wait` that it names
     */
    public function __construct(?string $address = null, ?string $token = null, public float $timeout = 30)
    {
        $address ??= explode(',', getenv('ONCEGATE_CLAIMS') ?: 'unix:/run/oncegate/claims.sock')[0];
        $this->address = str_starts_with($address, 'unix:') ? 'unix://'.substr($address, 5) : "tcp://$address";
        $this->token = trim($token ?? (string) getenv('ONCEGATE_CLAIMS_TOKEN'));
    }

    /** Asks for a claim: run, done, busy, settling, held or mismatch. After run, settle it. */
    public function begin(string $scope, string $key, array $fields = []): array
    {
        return $this->call('POST /v1/begin', self::complete(compact('scope', 'key') + $fields), $fields['wait'] ?? 0);
    }

    /** Asks for up to 100 claims, each with scope and key. Each is answered apart, unavailable too. */
    public function beginAll(array $items): array
    {
        $items = array_map(fn (array $item) => self::complete($item), array_values($items));

        return $this->call('POST /v1/begin', $items, max([0, ...array_column($items, 'wait')]));
    }

    /** Asks whether a claim is still this client's, and ties it to the connection anew: stands or lost. */
    public function renew(string $handle, string $renew = 'connection'): array
    {
        return $this->call('POST /v1/renew', compact('handle', 'renew'));
    }

    /** Ends an attempt as done, released or unknown: stands, pending, late or lost. The answer is UTF-8. */
    public function settle(string $handle, string $ending, string $answer = '', string $detail = ''): array
    {
        return $this->call('POST /v1/settle', self::bounded(compact('handle', 'ending', 'answer', 'detail')));
    }

    /** Ends up to 100 attempts, each with handle and ending; in several calls where they are too large for one. */
    public function settleAll(array $items): array
    {
        $items = array_map(fn (array $item) => self::bounded($item), array_values($items));
        if (count($items) > 1 && strlen((string) json_encode($items, JSON_INVALID_UTF8_SUBSTITUTE)) > 1 << 20) {
            return array_merge(...array_map([$this, 'settleAll'], array_chunk($items, intdiv(count($items) + 1, 2))));
        }

        return $this->call('POST /v1/settle', $items);
    }

    /** Reads a claim: free, done, busy, settling or held. */
    public function peek(string $scope, string $key): array
    {
        return $this->call('POST /v1/peek', compact('scope', 'key'));
    }

    /** Counts work that is done without a claim. */
    public function unclaimed(string $scope, string $detail): array
    {
        return $this->call('POST /v1/unclaimed', compact('scope', 'detail'));
    }

    /** Says whether to take work (`ready`), and what this client's `scopes` are. */
    public function status(): array
    {
        return $this->call('GET /v1/status', null);
    }

    private static function complete(array $begin): array
    {
        return $begin + ['token' => bin2hex(random_bytes(16)), 'renew' => 'connection', 'holder' => gethostname().':'.getmypid()];
    }

    /** An answer above 64 KiB is dropped anyway, and must not make the call too large to be taken. */
    private static function bounded(array $settle): array
    {
        return ['answer' => substr($settle['answer'] ?? '', 0, 65537), 'detail' => substr($settle['detail'] ?? '', 0, 256)] + $settle;
    }

    private function call(string $operation, ?array $message, float $wait = 0): array
    {
        $authorization = $this->token === '' ? '' : "Authorization: Bearer $this->token\r\n";
        $deadline = self::now() + $this->timeout + $wait;
        $firstSent = null;
        for ($next = $message, $pause = 0.01; ; $pause = min(2 * $pause, 0.5)) {
            $body = $next === null ? '' : json_encode($next, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE);
            $request = "$operation HTTP/1.1\r\nHost: oncegate\r\n{$authorization}Content-Length: ".strlen($body)."\r\n\r\n$body";
            try {
                $connection = $this->connect($seconds = max(0.1, $deadline - self::now()));
                $firstSent ??= self::now();

                return $this->exchange($connection, $request, $seconds);
            } catch (Unavailable $e) {
                if (self::now() + $pause >= $deadline) {
                    throw $e;
                }
                usleep((int) ($pause * 1e6));
            }
            if ($operation === 'POST /v1/begin' && $firstSent !== null) {
                $after = fn (array $begin) => self::after($begin, self::now() - $firstSent);
                $next = isset($message['key']) ? $after($message) : array_map($after, $message);
            }
        }
    }

    /** A begin that is sent again waits for what is left. How much that is of the scope's wait is not known here. */
    private static function after(array $begin, float $elapsed): array
    {
        return isset($begin['wait']) || $elapsed >= 1 ? ['wait' => max(0, ($begin['wait'] ?? 0) - $elapsed)] + $begin : $begin;
    }

    /** @return resource */
    private function connect(float $seconds)
    {
        $connection = $this->pid === getmypid() ? $this->connection : null;
        $this->connection = null; // until an answer has come whole

        return $connection ??= @stream_socket_client($this->address, $code, $why, $seconds)
            ?: throw new Unavailable("oncegate does not answer at $this->address: $why");
    }

    /** @param  resource  $connection */
    private function exchange($connection, string $request, float $seconds): array
    {
        stream_set_timeout($connection, (int) ceil($seconds));

        $head = @fwrite($connection, $request) === strlen($request) ? @stream_get_line($connection, 8192, "\r\n\r\n") : '';
        if (! preg_match('~^HTTP/1\.1 (\d{3}).*\r\nContent-Length: (\d+)~is', (string) $head, $found)
            || ! is_array($reply = json_decode((string) @stream_get_contents($connection, (int) $found[2]), true))) {
            throw new Unavailable("oncegate does not answer at $this->address: no complete answer came");
        }
        [$this->connection, $this->pid] = [$connection, getmypid()];

        if (in_array($reply['result'] ?? '', ['unavailable', 'overload'], true)) {
            throw new Unavailable($reply['error']);
        }
        if ($found[1] !== '200') {
            throw new Refused('oncegate refuses the call: '.($reply['error'] ?? "status $found[1]"), (int) $found[1]);
        }

        return $reply;
    }

    private static function now(): float
    {
        return hrtime(true) / 1e9;
    }
}
