<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Queries\Sql;
use PHPUnit\Framework\TestCase;

final class SqlTest extends TestCase
{
    /**
     * @testWith ["BEGIN DEFERRED TRANSACTION", "begin"]
     *           [" start transaction;\n", "begin"]
     *           ["-- note\nCOMMIT", "commit"]
     *           ["rollback work", "rollback"]
     *           ["ROLLBACK TO SAVEPOINT trans2", null]
     *           ["BEGIN; DELETE FROM a", null]
     */
    public function testRecognizesTransactionControl(string $sql, ?string $expected): void
    {
        $this->assertSame($expected, (new Sql($sql, 'pgsql'))->transactionControl());
    }

    /**
     * @testWith ["(select 1) union (select 2)", null]
     *           ["insert into a values ('x; drop table a')", null]
     *           ["do $$ begin perform 1; end $$", null]
     *           ["select pg_advisory_xact_lock(1)", null]
     *           ["select 1; TRUNCATE a", "changed the database schema"]
     *           ["SELECT GET_LOCK('a', 1)", "took a named database lock"]
     *           ["select pg_try_advisory_lock(1)", "took a named database lock"]
     *           ["LOCK TABLES a WRITE", "ran SQL that a rollback may not undo"]
     *           ["SET autocommit = 1", "ran SQL that a rollback may not undo"]
     *           ["delete from a; commit", "ran SQL that a rollback may not undo"]
     */
    public function testFindsExternalEffects(string $sql, ?string $expected): void
    {
        $this->assertSame($expected, (new Sql($sql, 'pgsql'))->externalEffect());
    }

    /**
     * @testWith ["select updated_at from a", []]
     *           ["insert ignore into `shop`.`Logs` values (1)", ["shop.Logs"]]
     *           ["insert into a values (1) on duplicate key update b = 2", ["a"]]
     *           ["update a join b on 1 set c = 1", ["a", "b"]]
     *           ["with x as (select 1) delete from a", ["a"]]
     */
    public function testFindsWrittenTables(string $sql, array $expected): void
    {
        $this->assertSame($expected, (new Sql($sql, 'mysql'))->writtenTables());
    }

    /**
     * @testWith ["select replace(a, 'b', 'c') from a for update", [], false]
     *           ["with x as (select 1 from a for no key update) select * from x", [], false]
     *           ["select a into @a from a", [], false]
     *           ["select get_lock('a', 1)", [], false]
     *           ["set transaction isolation level serializable", [], false]
     *           ["set local statement_timeout = 5", [], false]
     *           ["lock table a in exclusive mode", [], false]
     *           ["insert into \"public\".\"a\" select * from b on conflict (id) do update set c = 1", ["a"], false]
     *           ["insert into a values (1) on duplicate key update b = 2", ["a"], false]
     *           ["update or ignore a set b = extract(year from c), d = 1", ["a"], false]
     *           ["update a inner join b on a.id = b.id set b.c = 1", ["a", "b"], false]
     *           ["update a, b set b.c = 1", ["a", "(unknown)"], false]
     *           ["insert into a values (\"paid into DE89370400\")", ["a"], false]
     *           ["update a join b on 1 set c = \"a \\\" from Ann; thanks\"", ["a", "b"], false]
     *           ["select 1 from a where b = \"paid; paid into c\"", [], false]
     *           ["insert a values (1)", ["(unknown)"], false]
     *           ["with x as (delete from a returning *) insert into b select * from x", ["a", "b"], false]
     *           ["delete from a; delete from b", ["a", "b"], true]
     *           ["select * into b from a", [], true]
     *           ["explain analyze update a set b = 1", [], true]
     *           ["set statement max_statement_time = 1 for delete from a", [], true]
     *           ["lock tables a write", [], true]
     */
    public function testFindsChanges(string $text, array $tables, bool $isEffect): void
    {
        $sql = new Sql($text, 'mysql', backslashEscapes: true);

        $this->assertSame([$tables, $isEffect], [$sql->targetTables(), $sql->untrackableEffect() !== null]);
    }

    public function testTableNamesOmitTheDatabaseAndSchema(): void
    {
        $sql = new Sql('select * from "public"."a" join `shop`.b on 1', 'sqlite');

        $this->assertSame(['a', 'b'], $sql->tableNames());
    }

    /** @dataProvider quotesAndComments */
    public function testFollowsTheDriversSyntax(string $driver, string $sql, bool $commits): void
    {
        $sql = new Sql($sql, $driver, $driver === 'mysql');

        $this->assertSame($commits, $sql->externalEffect() !== null);
    }

    public static function quotesAndComments(): array
    {
        return [
            ['pgsql', "select 'C:\\'; commit; select ''", true],
            ['pgsql', "select name'C:\\'; commit; select ''", true],
            ['pgsql', "select E'a''\\'; commit'", false],
            ['pgsql', "select 1 as \"it's\"; commit; select ''", true],
            ['pgsql', "select 1 /* /* */ it's */; commit; select ''", true],
            ['pgsql', 'select 1 as a$$; commit; select 1 as b$$', true],
            ['pgsql', 'select 1 # 2; commit', true],
            ['sqlite', "select 'C:\\'; commit; select ''", true],
            ['sqlite', "select 1 as [it's]; commit; select ''", true],
            ['mysql', "select 'a\\'; commit'", false],
            ['mysql', "# note; commit\nselect */* ; commit */ from a", false],
            ['mysql', "select 1; # it's\ncommit; select ''", true],
            ['mysql', 'select "\\"#" as `#`; commit', true],
            ['mysql', 'select 1--1; commit', true],
            ['mysql', 'select 1; /*!50000 commit */', true],
            ['mysql', '/*!40101 set names utf8mb4 */', false],
        ];
    }
}
