<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Oncegate\Agent\Queries\GuardedPdo;
use PDO;
use PDOException;

final class GuardedStatementTest extends \PHPUnit\Framework\TestCase
{
    /**
     * Laravel's database queue commits in the catch block of a statement that found SQLite locked.
     *
     * @testWith [false]
     *           [true]
     */
    public function testAppCanCommitWhileItHandlesALockError(bool $guarded): void
    {
        $this->iniSet('zend.exception_ignore_args', '0');
        $file = tempnam(sys_get_temp_dir(), 'locked');
        $other = new PDO("sqlite:$file");
        $other->exec('CREATE TABLE jobs (id integer); BEGIN IMMEDIATE');
        $pdo = new PDO("sqlite:$file", options: [PDO::ATTR_TIMEOUT => 0]);
        $pdo = $guarded ? GuardedPdo::wrap($pdo, null) : $pdo;

        try {
            $pdo->prepare('INSERT INTO jobs VALUES (1)')->execute();
            $this->fail('The database was not locked.');
        } catch (PDOException $error) {
            $this->assertStringContainsString('locked', $error->getMessage());
            $other->exec('ROLLBACK');
            $pdo->beginTransaction();
            $pdo->exec('INSERT INTO jobs VALUES (2)');
            $this->assertTrue($pdo->commit());
        } finally {
            unlink($file);
        }
    }
}
