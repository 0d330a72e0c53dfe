<?php

declare(strict_types=1);

namespace Oncegate;

/** oncegate or its store was unreachable or overloaded until the call's timeout. */
final class UnavailableException extends \RuntimeException
{
}

/** The call was invalid (code 400) or forbidden (401 or 403). Retrying will not help. */
final class RejectedException extends \RuntimeException
{
}

/**
 * A client for oncegate's claims API. It requires PHP 8.0 or later and has no dependencies.
 *
 *     $gate = new Oncegate\Client();
 *     $claim = $gate->begin('enrol', $message->id);
 *     if ($claim['result'] === 'run') {
 *         enrol($message);
 *         $gate->settle($claim['handle'], 'done');
 *     }
 *     in_array($claim['result'], ['run', 'done']) ? $message->ack() : $message->nack();
 *
 * Claims are tied to the client's connection, so keep the client until they are settled.
 * Failed calls are retried until the timeout, and then throw UnavailableException.
 * See docs/guides/jobs.md for the request and reply fields.
 */
final class Client
{
    private string $address;

    private string $token;

    /** @var resource|null */
    private $connection;

    /** The process that opened the connection. A forked child opens its own. */
    private int $pid = 0;

    /**
     * @param string|null $address unix:/path or host:port. Defaults to ONCEGATE_CLAIMS or the standard socket.
     * @param string|null $token One of claims_tokens. Defaults to ONCEGATE_CLAIMS_TOKEN.
     * @param float $timeout Time limit for a call in seconds, in addition to its `wait` field.
     */
    public function __construct(?string $address = null, ?string $token = null, public float $timeout = 30)
    {
        $address ??= explode(',', getenv('ONCEGATE_CLAIMS') ?: 'unix:/run/oncegate/claims.sock')[0];
        $this->address = str_starts_with($address, 'unix:') ? 'unix://' . substr($address, 5) : "tcp://$address";
        $this->token = trim($token ?? (string) getenv('ONCEGATE_CLAIMS_TOKEN'));
    }

    /**
     * Asks for a claim. The reply's `result` is "run", "done", "busy", "settling", "held" or "mismatch". If
     * it is "run", do the work and then pass the reply's `handle` to settle().
     */
    public function begin(string $scope, string $key, array $fields = []): array
    {
        $begin = self::withDefaults(compact('scope', 'key') + $fields);

        return $this->call('POST /v1/begin', $begin, $fields['wait'] ?? 0);
    }

    /**
     * Asks for up to 100 claims, each with a scope and key. Returns one reply per item. An item's result can
     * also be unavailable or overload.
     */
    public function beginAll(array $items): array
    {
        $items = array_map(fn (array $item) => self::withDefaults($item), array_values($items));

        return $this->call('POST /v1/begin', $items, max([0, ...array_column($items, 'wait')]));
    }

    /**
     * Extends a claim's lease. By default, oncegate then keeps renewing the lease while this client's
     * connection is open. The reply's `result` is "saved", or "lost" if the caller no longer owns the claim.
     */
    public function renew(string $handle, string $renew = 'connection'): array
    {
        return $this->call('POST /v1/renew', compact('handle', 'renew'));
    }

    /**
     * Records the outcome of an attempt: "done", "released", "unknown" or "held". $response is replayed to duplicates
     * and must be UTF-8. If the claim had a ticket, $agent is the agent's report about the attempt, in the
     * form of Agent\Protocol\Outcome::toArray(). The reply's `result` is "saved", "pending", "late" or "lost"; see
     * docs/guides/jobs.md.
     */
    public function settle(
        string $handle,
        string $outcome,
        string $response = '',
        string $detail = '',
        ?array $agent = null,
    ): array {
        $settle = compact('handle', 'outcome', 'response', 'detail') + array_filter(compact('agent'));

        return $this->call('POST /v1/settle', self::truncate($settle));
    }

    /** Settles up to 100 attempts, each with a handle and outcome. Large requests are split. */
    public function settleAll(array $items): array
    {
        $items = array_map(fn (array $item) => self::truncate($item), array_values($items));
        if (count($items) > 1 && strlen((string) json_encode($items, JSON_INVALID_UTF8_SUBSTITUTE)) > 1 << 20) {
            return array_merge(...array_map([$this, 'settleAll'], array_chunk($items, intdiv(count($items) + 1, 2))));
        }

        return $this->call('POST /v1/settle', $items);
    }

    /** Returns the state of a claim without changing it: free, done, busy, settling or held. */
    public function peek(string $scope, string $key): array
    {
        return $this->call('POST /v1/peek', compact('scope', 'key'));
    }

    /** Reports work that ran without a claim, so that it appears in metrics. */
    public function unclaimed(string $scope, string $detail): array
    {
        return $this->call('POST /v1/unclaimed', compact('scope', 'detail'));
    }

    /** Returns whether oncegate is `ready`, and the `scopes` that this client may use. */
    public function status(): array
    {
        return $this->call('GET /v1/status', null);
    }

    private static function withDefaults(array $begin): array
    {
        return $begin + [
            'token' => bin2hex(random_bytes(16)),
            'renew' => 'connection',
            'holder' => gethostname() . ':' . getmypid(),
        ];
    }

    /**
     * Shortens the fields of a settle request to fit the request size limit. oncegate stores responses of up
     * to 64 KiB. A longer one is cut to 64 KiB plus one byte, so that oncegate still drops it as too long
     * instead of storing a fragment.
     */
    private static function truncate(array $settle): array
    {
        return [
            'response' => substr($settle['response'] ?? '', 0, 65537),
            'detail' => substr($settle['detail'] ?? '', 0, 256),
        ] + $settle;
    }

    private function call(string $operation, ?array $message, float $wait = 0): array
    {
        $authorization = $this->token === '' ? '' : "Authorization: Bearer $this->token\r\n";
        $deadline = self::now() + $this->timeout + $wait;
        $firstSent = null;
        $next = $message;
        for ($pause = 0.01; true; $pause = min(2 * $pause, 0.5)) {
            $body = $next === null ? '' : json_encode($next, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE);
            $request = "$operation HTTP/1.1\r\nHost: oncegate\r\n$authorization"
                . 'Content-Length: ' . strlen($body) . "\r\n\r\n$body";
            $seconds = max(0.1, $deadline - self::now());
            try {
                $connection = $this->connect($seconds);
                $firstSent ??= self::now();

                return $this->exchange($connection, $request, $seconds);
            } catch (UnavailableException $e) {
                if (self::now() + $pause >= $deadline) {
                    throw $e;
                }
                usleep((int) ($pause * 1e6));
            }
            if ($operation === 'POST /v1/begin' && $firstSent !== null) {
                $forRetry = fn (array $begin) => self::reduceWait($begin, self::now() - $firstSent);
                $next = isset($message['key']) ? $forRetry($message) : array_map($forRetry, $message);
            }
        }
    }

    /**
     * Subtracts $elapsed seconds from the `wait` field of a begin request that is about to be retried.
     * Without that field, oncegate uses the scope's default wait, which this client does not know. We assume
     * that the default is used up after one second.
     */
    private static function reduceWait(array $begin, float $elapsed): array
    {
        if (isset($begin['wait']) || $elapsed >= 1) {
            $begin['wait'] = max(0, ($begin['wait'] ?? 0) - $elapsed);
        }

        return $begin;
    }

    /** @return resource */
    private function connect(float $seconds)
    {
        $connection = $this->pid === getmypid() ? $this->connection : null;
        // exchange() saves the connection for reuse only after it has read a complete response.
        $this->connection = null;

        $connection ??= @stream_socket_client($this->address, $code, $error, $seconds);
        if (!$connection) {
            throw new UnavailableException("cannot reach oncegate at $this->address: $error");
        }

        return $connection;
    }

    /** @param resource $connection */
    private function exchange($connection, string $request, float $seconds): array
    {
        stream_set_timeout($connection, (int) ceil($seconds));

        $headers = '';
        if (@fwrite($connection, $request) === strlen($request)) {
            $headers = (string) @stream_get_line($connection, 8192, "\r\n\r\n");
        }
        $reply = null;
        if (preg_match('~^HTTP/1\.1 (\d{3}).*\r\nContent-Length: (\d+)~is', $headers, $match)) {
            $reply = json_decode((string) @stream_get_contents($connection, (int) $match[2]), true);
        }
        if (!is_array($reply)) {
            throw new UnavailableException("cannot reach oncegate at $this->address: missing or incomplete response");
        }
        $this->connection = $connection;
        $this->pid = getmypid();

        if (in_array($reply['result'] ?? '', ['unavailable', 'overload'], true)) {
            throw new UnavailableException($reply['error']);
        }
        $status = (int) $match[1];
        if ($status !== 200) {
            $error = $reply['error'] ?? "status $status";
            throw new RejectedException("oncegate rejected the call: $error", $status);
        }

        return $reply;
    }

    private static function now(): float
    {
        return hrtime(true) / 1e9;
    }
}
