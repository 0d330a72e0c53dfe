<?php

declare(strict_types=1);

namespace Oncegate\Agent\Protocol;

use JsonException;
use Oncegate\Agent\Steps\Source;
use Oncegate\Agent\Steps\Step;
use Throwable;

/** What a run did and how it ended, in the forms that its marker stores and that oncegate receives. */
final class Report
{
    private const MAX_STEPS = 40;
    private const MAX_CLASS_BYTES = 120;
    private const MAX_MESSAGE_BYTES = 300;
    /** How much an operator needs to see a step with each result. Failures rank above all of these. */
    private const IMPORTANCE = [Step::ROLLED_BACK => 0, Step::SAVED => 1, Step::STARTED => 2, Step::DONE => 3];

    /** When the steps were listed, in RFC 3339 format. */
    public string $at = '';
    /** Whether the run has failed, so that the list is final. */
    public bool $ended = false;
    /** @var array{class: string, file: string, line: int}|null */
    public ?array $exception = null;

    /** The exception's message. It may contain customers' data, so the marker never stores it. */
    private string $message = '';

    /** @param list<array> $steps results of Step::toArray() */
    public function __construct(public array $steps = [], public int $omitted = 0)
    {
        $this->keepSteps(self::MAX_STEPS);
    }

    public static function fromJson(string $json): self
    {
        try {
            $fields = json_decode($json, true, flags: Key::JSON_FLAGS);
        } catch (JsonException) {
            return new self(); // A side file can be incomplete.
        }
        $report = new self($fields['steps'] ?? [], $fields['omitted'] ?? 0);
        $report->at = $fields['at'] ?? '';
        $report->ended = $fields['ended'] ?? false;
        $report->exception = $fields['exception'] ?? null;

        return $report;
    }

    public function causedBy(?Throwable $cause): self
    {
        if ($cause !== null) {
            $class = substr(get_debug_type($cause), -self::MAX_CLASS_BYTES);
            $this->exception = ['class' => $class] + Source::ofException($cause);
            $this->message = self::shorten($cause->getMessage());
        }

        return $this;
    }

    /** Adds an uncertain step that belongs to no line of the app. */
    public function addDoubt(string $phrase): self
    {
        $this->steps[] = ['kind' => Step::OTHER, 'name' => $phrase, 'result' => Step::UNCERTAIN];

        return $this;
    }

    /** Returns what the marker stores. */
    public function toJson(): string
    {
        $fields = get_object_vars($this);
        unset($fields['message']);

        return json_encode((object) array_filter($fields), Key::JSON_FLAGS);
    }

    /** Returns the fields for oncegate. It leaves out the least useful parts until their JSON fits in $maxBytes. */
    public function toArray(int $maxBytes = PHP_INT_MAX): array
    {
        $short = clone $this;
        do {
            $fields = array_filter(['steps' => $short->compactSteps()] + get_object_vars($short));
        } while (strlen(json_encode($fields, Key::JSON_FLAGS)) > $maxBytes && $short->shrink());

        return $fields;
    }

    /** Returns the steps without each file that repeats the one before it. */
    private function compactSteps(): array
    {
        $steps = $this->steps;
        foreach ($this->steps as $i => $step) {
            if (($step['file'] ?? null) === ($this->steps[$i - 1]['file'] ?? null)) {
                unset($steps[$i]['file']);
            }
        }

        return $steps;
    }

    /** Removes one part of the report. Returns false if none is left. */
    private function shrink(): bool
    {
        foreach ($this->steps as $i => $step) {
            if (isset($step['file'], self::IMPORTANCE[$step['result']])) {
                unset($this->steps[$i]['file'], $this->steps[$i]['line']);

                return true;
            }
        }
        if (count($this->steps) <= 1 && $this->message !== '') {
            $this->message = '';
        } elseif ($this->steps !== []) {
            $this->keepSteps(count($this->steps) - 1);
        } else {
            return false;
        }

        return true;
    }

    private function keepSteps(int $count): void
    {
        $ranks = array_map(fn (array $step) => self::IMPORTANCE[$step['result']] ?? PHP_INT_MAX, $this->steps);
        arsort($ranks);
        $kept = array_intersect_key($this->steps, array_slice($ranks, 0, $count, preserve_keys: true));
        $this->omitted += count($this->steps) - count($kept);
        $this->steps = array_values($kept);
    }

    /** Returns the start of $message on one line, with each URL reduced to its host. */
    private static function shorten(string $message): string
    {
        // A path or query may contain spaces. It then extends to a closing bracket or quote, or
        // to the last word that looks like part of a URL. Only a time may contain a colon.
        $spaced = '(?::\d+)?\\\\*[/?][^\n"`<>():]*(?::\d[^\n"`<>():]*)*(?:[/?&=]|\w(?=[)"`>]))';
        // A URL may be percent-encoded, and in JSON its slashes may be escaped.
        $url = '~[a-z][a-z\d+.-]{0,20}(?::(?:\\\\*/){2}(?:[^\s/?#]*@)?|%3A%2F%2F(?:(?:(?!%[23]F)\S)*%40)?)'
            . '(\[[\da-f:]+]|[\w.-]*)(?:' . $spaced . ')?[^\s"`<>]*?(?=[)\',.]*(?:[\s"`<>]|$))~i';
        $line = trim(preg_replace([$url, '/[\x00-\x20]+/'], ['$1', ' '], $message) ?? '');
        if (strlen($line) <= self::MAX_MESSAGE_BYTES) {
            return $line;
        }

        // Drop a word or character that was cut. oncegate would not recognize half of a secret.
        $start = substr($line, 0, self::MAX_MESSAGE_BYTES);

        return preg_replace('~([\w+/=.-]+|[\xC0-\xFF][\x80-\xBF]*)$~', '', $start) . '…';
    }
}
