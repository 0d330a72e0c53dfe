<?php

declare(strict_types=1);

namespace Oncegate\Agent\Effects;

use Closure;
use Illuminate\Routing\Pipeline;
use Oncegate\Agent\Protocol\Ticket;
use Symfony\Component\HttpFoundation\Response;

/**
 * Notices when a failure response is passing out through the app's middleware.
 *
 * What a middleware does then, such as counting the error, is not the event's work. The response decides, and not an
 * exception, because an app can render an exception as a success.
 */
final class Responses
{
    private static ?object $request = null;
    private static Ticket $ticket;
    private static bool $failing = false;

    public static function watch(object $request, Ticket $ticket): void
    {
        self::$request = $request;
        self::$ticket = $ticket;
    }

    public static function isFailing(): bool
    {
        return self::$failing;
    }

    /** Returns the pipes that $pipeline should run. For the watched request, it adds a check after each of them. */
    public static function withChecks(object $pipeline, mixed $passable, array $pipes): array
    {
        if (self::$request === null || $passable !== self::$request || !$pipeline instanceof Pipeline) {
            return $pipes;
        }
        $check = static function (mixed $request, Closure $next): mixed {
            self::$failing = false;
            $response = $next($request);
            self::$failing = $response instanceof Response && !self::$ticket->commitsOn($response->getStatusCode());

            return $response;
        };
        // The handler itself may dispatch the request to another route, and go on working if that route fails.
        $reset = static function (mixed $request, Closure $next): mixed {
            $response = $next($request);
            self::$failing = false;

            return $response;
        };

        return array_merge([$reset], ...array_map(fn ($pipe) => [$pipe, $check], array_values($pipes)));
    }
}
