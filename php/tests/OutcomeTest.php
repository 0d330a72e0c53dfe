<?php

declare(strict_types=1);

namespace Oncegate\Tests;

use Exception;
use Illuminate\Pipeline\Pipeline;
use Oncegate\Agent\Protocol\Outcome;
use PHPUnit\Framework\TestCase;
use ReflectionProperty;

final class OutcomeTest extends TestCase
{
    public function testLocatesAnExceptionInTheAppsOwnCode(): void
    {
        $library = ['file' => '/shop/vendor/http/Client.php', 'line' => 1];
        $handler = ['file' => '/shop/app/Pay.php', 'line' => 2];
        $middleware = ['file' => '/shop/app/Locale.php', 'line' => 3, 'class' => Pipeline::class];

        self::assertSame('/shop/app/Pay.php', self::fileOf([$library, [], $handler, $middleware]));
        self::assertSame('/shop/vendor/Thrower.php', self::fileOf([$library, $middleware]));
    }

    private static function fileOf(array $trace): string
    {
        $cause = new Exception();
        (new ReflectionProperty($cause, 'file'))->setValue($cause, '/shop/vendor/Thrower.php');
        (new ReflectionProperty($cause, 'trace'))->setValue($cause, $trace);

        return (new Outcome(Outcome::PARTIAL))->causedBy($cause)->report->exception['file'];
    }
}
