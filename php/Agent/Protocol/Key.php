<?php

declare(strict_types=1);

namespace Oncegate\Agent\Protocol;

/** The secret that oncegate and the agent share. It signs tickets and outcomes. */
final class Key
{
    /** Without JSON_THROW_ON_ERROR, each call would reset the app's json_last_error(). */
    public const JSON_FLAGS = JSON_INVALID_UTF8_SUBSTITUTE | JSON_UNESCAPED_SLASHES | JSON_THROW_ON_ERROR;

    private const MIN_BYTES = 32;

    /** @var array<int, string> The secrets, by object ID. A dump of the app would print an instance's property. */
    private static array $secrets = [];

    private function __construct(string $secret)
    {
        self::$secrets[spl_object_id($this)] = $secret;
    }

    /** Reads the file named by the constant ONCEGATE_KEY_FILE, or else by the ini setting oncegate.key_file. */
    public static function load(): ?self
    {
        $path = defined('ONCEGATE_KEY_FILE') ? ONCEGATE_KEY_FILE : get_cfg_var('oncegate.key_file');

        return $path ? self::fromString((string) @file_get_contents($path)) : null;
    }

    /** Returns null if the secret is too short. Surrounding whitespace is not part of the key. */
    public static function fromString(string $secret): ?self
    {
        $secret = trim($secret);

        return strlen($secret) >= self::MIN_BYTES ? new self($secret) : null;
    }

    /** Returns $fields as a signed header value. $purpose is "ticket" or "outcome". */
    public function sign(string $purpose, array $fields): string
    {
        $json = json_encode($fields, self::JSON_FLAGS);
        $payload = rtrim(strtr(base64_encode($json), '+/', '-_'), '=');

        return $payload . '.' . $this->signature($purpose, $payload);
    }

    /** Returns the fields of a signed header value, or null if it was not signed with this key for $purpose. */
    public function verify(string $purpose, string $header): ?array
    {
        [$payload, $signature] = explode('.', $header, 2) + ['', ''];
        if (!hash_equals($this->signature($purpose, $payload), $signature)) {
            return null;
        }
        $fields = json_decode(base64_decode(strtr($payload, '-_', '+/')), true);

        return is_array($fields) ? $fields : null;
    }

    private function signature(string $purpose, string $payload): string
    {
        return hash_hmac('sha256', "$purpose.$payload", self::$secrets[spl_object_id($this)]);
    }
}
