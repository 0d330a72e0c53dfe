<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use PDO;

/** Classifies the app's SQL by its keywords. A statement of an unknown kind counts as an external effect. */
final class Sql
{
    public const BEGIN = 'begin';
    public const COMMIT = 'commit';
    public const ROLLBACK = 'rollback';

    public const UNKNOWN_EFFECT = 'ran SQL that a rollback may not undo';
    /** Stands for a table whose name is not in the SQL, as in a call of a stored procedure. */
    private const UNKNOWN_TABLE = '(unknown)';

    private const SCHEMA_CHANGE = '/^(create|alter|drop|truncate|rename)\b/';
    private const NAMED_LOCK = '/\b(get_lock|pg_(try_)?advisory_lock(_shared)?)\s*\(/';
    private const TRANSACTIONAL = '/^(select|insert|update|delete|replace|merge|with|values|show|explain|describe
        |call|do|use|notify|declare|fetch|close|savepoint|release|rollback\s+to|pragma(?!.*=)
        |set(?!.*\b(transaction|autocommit)\b))\b/sx';
    private const READ_ONLY = '/^(select|with|values|show|explain|describe|use|set|pragma|savepoint|release|rollback)\b
        (?!.*\b(into|update|delete)\b)/sx';
    /** Statements that change no data, although they may take locks or change the session's settings. */
    private const CHANGES_NOTHING = '/^(select(?!.*\binto\b(?!\s*@))|values|show|describe|use|pragma|declare|fetch
        |close|savepoint|release|rollback\s+to|set(?!.*\b(autocommit|global|persist|statement|password)\b)
        |lock(?!.*\b(read|write|instance)\b)
        |(with|explain)(?!.*\b(into|delete|(?<!for\s|key\s)update)\b))\b/sx';
    private const CHANGES_ROWS = '/^(insert|update|delete|replace|merge|with)\b/';
    private const SKIPS_DUPLICATES = '/^insert\b.*\b(ignore|do\s+nothing)\b/s';
    private const NAME = '(?:`[^`]+`|"[^"]+"|[\w$.])+';

    /** The SQL without its string literals and comments. */
    private string $text;
    /** @var list<string> The statements in $text, in lower case. */
    private array $statements;
    private ?string $control;
    private bool $changesNothing;
    /** @var list<string> */
    private array $targetTables;

    /** $driver is the name of a PDO driver. $backslashEscapes is whether a backslash is an escape in plain strings. */
    public function __construct(string $sql, private string $driver, bool $backslashEscapes = false)
    {
        $this->text = preg_replace(self::stringsAndComments($driver, $backslashEscapes), ' ', $sql) ?? $sql;
        $this->statements = preg_split('/(^|;)[\s(]*/', strtolower($this->text), flags: PREG_SPLIT_NO_EMPTY);
        $this->control = $this->parseTransactionControl();
        $this->changesNothing = $this->control !== null || $this->all(self::CHANGES_NOTHING);
        $this->targetTables = $this->parseTargetTables();
    }

    /** Parses $sql with the syntax that the connection currently uses. */
    public static function on(PDO $pdo, string $sql): self
    {
        $driver = $pdo->getAttribute(PDO::ATTR_DRIVER_NAME);
        // Find out whether a backslash is an escape character by quoting one. PDO::quote() sends no query, and respects
        // MySQL's sql_mode and PostgreSQL's standard_conforming_strings.
        $backslashEscapes = in_array($driver, ['mysql', 'pgsql'], true) && substr_count($pdo->quote('\\'), '\\') > 1;

        return new self($sql, $driver, $backslashEscapes);
    }

    /** Returns BEGIN, COMMIT or ROLLBACK if the SQL does only that, and otherwise null. */
    public function transactionControl(): ?string
    {
        return $this->control;
    }

    /** Returns the reason why the SQL cannot be part of the run's transaction, or null if it can. */
    public function externalEffect(): ?string
    {
        return match (true) {
            $this->any(self::SCHEMA_CHANGE) => 'changed the database schema',
            $this->any(self::NAMED_LOCK) => 'took a named database lock',
            !$this->all(self::TRANSACTIONAL) => self::UNKNOWN_EFFECT,
            default => null,
        };
    }

    /** Returns the reason why the SQL's changes cannot be committed together with a marker, or null if they can. */
    public function untrackableEffect(): ?string
    {
        return match (true) {
            $this->changesNothing => null,
            $this->any(self::SCHEMA_CHANGE) => 'changed the database schema',
            $this->any('/^call\b/') => 'called a stored procedure',
            count($this->statements) > 1, !$this->any(self::CHANGES_ROWS) => self::UNKNOWN_EFFECT,
            default => null,
        };
    }

    /** @return list<string> The tables whose rows the SQL changes, without their database or schema. */
    public function targetTables(): array
    {
        return $this->targetTables;
    }

    /** Reports whether the SQL can tell the app what $table contains. An INSERT that skips duplicates can. */
    public function reads(string $table): bool
    {
        $mentions = preg_match_all('/(?<![\w$])' . preg_quote($table, '/') . '(?![\w$]|[`"]?\.)/i', $this->text);
        if ($this->any(self::SKIPS_DUPLICATES)) {
            return $mentions > 0;
        }

        return $mentions > count(array_uintersect($this->targetTables(), [$table], 'strcasecmp'));
    }

    /** Reports whether a row count of 0 proves that the SQL changed nothing. */
    public function hasReliableRowCount(): bool
    {
        if (count($this->statements) > 1) {
            return false;
        }
        // SQLite counts the rows of a RETURNING clause only when they have been fetched.
        if ($this->driver === 'sqlite' && $this->hasReturningClause()) {
            return false;
        }

        // An unconditional INSERT that reports no rows has been redirected by a trigger.
        return $this->any('/^(update|delete|merge|(insert|replace)\b.*\b(ignore|conflict|duplicate|select))\b/s');
    }

    /** Returns the keyword of a statement that changes rows, such as "update", or else "write". */
    public function verb(): string
    {
        return $this->capture('/^(insert|update|delete|replace|merge)\b/') ?? 'write';
    }

    public function hasReturningClause(): bool
    {
        return $this->any('/(?<![\w`"])returning\s/');
    }

    public function beginsWithWriteLock(): bool
    {
        return $this->any('/^begin\s+(immediate|exclusive)\b/');
    }

    /** Returns the name in a SAVEPOINT statement, or null for other SQL. */
    public function savepointSet(): ?string
    {
        return $this->capture('/^savepoint\s+(\S+)\s*$/');
    }

    /** Returns the name in a ROLLBACK TO statement, or null for other SQL. */
    public function savepointRestored(): ?string
    {
        return $this->capture('/^rollback\s+to\s+(?:savepoint\s+)?(\S+)\s*$/');
    }

    /** Reports whether the SQL may take a lock that blocks other writers until the transaction ends. */
    public function takesLocks(): bool
    {
        return $this->mayWrite() || $this->any('/\b(for\s+(key\s+)?share|share\s+mode)\b|advisory_xact_lock/');
    }

    /** Reports whether an error undoes all of the SQL, so that it can be sent again. */
    public function failsAsAWhole(): bool
    {
        return count($this->statements) === 1 && !$this->any('/^call\b/');
    }

    public function mayWrite(): bool
    {
        return $this->transactionControl() === null && (!$this->all(self::READ_ONLY) || $this->any(self::NAMED_LOCK));
    }

    /** @return list<string> The tables that the SQL may write to, as "table" or "database.table". */
    public function writtenTables(): array
    {
        return $this->mayWrite() ? $this->tables() : [];
    }

    /** @return list<string> The tables that the SQL reads or writes, without their database or schema. */
    public function tableNames(): array
    {
        return preg_replace('/^.*\./', '', $this->tables());
    }

    /** Returns a regular expression that matches string literals and comments, except inside quoted names. */
    private static function stringsAndComments(string $driver, bool $backslashEscapes): string
    {
        $name = match ($driver) {
            'pgsql' => self::quoted('"'),
            // Unless sql_mode has ANSI_QUOTES, double quotes enclose a string. One word is harmless either way.
            'mysql' => '"[\w$-]+"|' . self::quoted('`'),
            default => self::quoted('"') . '|' . self::quoted('`') . '|\[[^]]*+]',
        };
        $string = self::quoted("'", $backslashEscapes);
        if ($driver === 'mysql') {
            $string .= '|' . self::quoted('"', $backslashEscapes);
        } elseif ($driver === 'pgsql') {
            // PostgreSQL also has E'...' and $tag$...$tag$.
            $string .= '|\b[eE]' . self::quoted("'", true) . '|(?<![\w$])(?<tag>\$\w*\$).*?\k<tag>';
        }
        $comment = match ($driver) {
            'pgsql' => '--[^\r\n]*|(?<nested>/\*(?:[^/*]++|(?&nested)|(?!\*/|/\*).)*+\*/)',
            // MySQL runs the SQL between "/*!" and "*/", so match only those delimiters.
            'mysql' => '(?:#|--(?!\S))[^\n]*|/\*M?!\d*|\*/(?!\*)|/\*.*?\*/',
            default => '--[^\n]*|/\*.*?\*/',
        };

        return "~(?:$name)(*SKIP)(*FAIL)|$string|$comment~s";
    }

    private static function quoted(string $quote, bool $backslashEscapes = false): string
    {
        $content = $backslashEscapes ? "[^$quote\\\\]++|\\\\." : "[^$quote]++";

        return "$quote(?:$content|$quote$quote)*+$quote";
    }

    private function tables(): array
    {
        $keyword = '(?:insert|replace|(?<!key\s)update|into|from|join|ignore|low_priority)';
        preg_match_all("/\\b(?:$keyword\\s+)+(" . self::NAME . ')/i', $this->text, $matches);

        return str_replace(['`', '"'], '', $matches[1]);
    }

    private function parseTransactionControl(): ?string
    {
        $pattern = '/^(\w+)(\s+(deferred|immediate|exclusive|transaction|work))*\s*$/';
        preg_match($pattern, implode(';', $this->statements), $match);

        return match ($match[1] ?? null) {
            'begin', 'start' => self::BEGIN,
            'commit', 'end' => self::COMMIT,
            'rollback', 'abort' => self::ROLLBACK,
            default => null,
        };
    }

    private function parseTargetTables(): array
    {
        if ($this->changesNothing || !$this->any(self::CHANGES_ROWS)) {
            return $this->any('/^(call|do)\b/') ? [self::UNKNOWN_TABLE] : [];
        }
        // On MySQL, an UPDATE or DELETE can change each of the tables that it joins.
        if ($this->any('/^(update|delete)\b[^(=]*\bjoin\b/')) {
            return $this->tableNames();
        }
        $verb = '(?:into|(?<!key\s|do\s|for\s|then\s)update|delete\s+from)';
        $modifier = '(?:ignore|low_priority|only|or\s+\w+)';
        preg_match_all("/\\b$verb\\s+(?:$modifier\\s+)*(" . self::NAME . ')/i', $this->text, $matches);
        $tables = preg_replace('/^.*\.|[`"]/', '', $matches[1]);
        $isIncomplete = $tables === [] || $this->any('/^(update|delete)\b[^(=]*,/');

        return $isIncomplete ? [...$tables, self::UNKNOWN_TABLE] : $tables;
    }

    private function capture(string $pattern): ?string
    {
        return preg_match($pattern, implode(' ; ', $this->statements), $match) ? $match[1] : null;
    }

    private function any(string $pattern): bool
    {
        return preg_grep($pattern, $this->statements) !== [];
    }

    private function all(string $pattern): bool
    {
        return preg_grep($pattern, $this->statements) === $this->statements;
    }
}
