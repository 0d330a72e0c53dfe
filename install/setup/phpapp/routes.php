<?php

// Boots the Laravel app in the working directory and prints its routes as one line of JSON.
// Unlike "artisan route:list", it works even if a controller cannot be loaded.
// It has no arrow functions, because legacy apps run on PHP 7.2.

use Illuminate\Http\Request;
use Illuminate\Routing\MiddlewareNameResolver;
use Illuminate\Session\Middleware\StartSession;
use Illuminate\Support\Arr;

// A broken controller can end the script, so the routes are printed at shutdown.
$described = null;
register_shutdown_function(function () use (&$described) {
    if ($described !== null) {
        echo "\n", json_encode($described, JSON_INVALID_UTF8_SUBSTITUTE), "\n";
        exit(0);
    }
});

if (is_file('vendor/autoload.php')) {
    require 'vendor/autoload.php';
}
$app = require 'bootstrap/app.php';
$app->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
$app->make(Illuminate\Contracts\Http\Kernel::class); // registers the middleware groups
$router = $app['router'];

// Expands the aliases and groups in a list of middleware.
$resolve = function (array $names) use ($router) {
    $resolved = [];
    foreach ($names as $name) {
        $resolved[] = MiddlewareNameResolver::resolve($name, $router->getMiddleware(), $router->getMiddlewareGroups());
    }

    return array_filter(Arr::flatten($resolved), 'is_string');
};

// A path with optional parameters needs a token only if it does both with and without them.
$needsToken = function (string $class, string $uri) use ($app) {
    try {
        $middleware = $app->make($class);
    } catch (Throwable $e) {
        // The constructor needs APP_KEY, which only the web server may have. The list of exempt paths does not.
        $middleware = (new ReflectionClass($class))->newInstanceWithoutConstructor();
    }
    $isExempt = function (string $path) {
        return $this->inExceptArray(Request::create('/' . ltrim($path, '/'), 'POST'));
    };
    $shortest = preg_replace('#/\{\w+\?\}#', '', $uri);

    return !$isExempt->call($middleware, $uri) && !$isExempt->call($middleware, $shortest);
};

// Reports whether the source of a class or a closure calls a function such as sleep, or Laravel's Sleep class.
$callsSleep = function (Reflector $code) {
    $length = $code->getEndLine() - $code->getStartLine() + 1;
    $source = implode('', array_slice(file($code->getFileName()), $code->getStartLine() - 1, $length));
    $withoutText = '';
    foreach (token_get_all('<?php ' . $source) as $token) {
        if (!is_array($token)) {
            $withoutText .= $token;
        } elseif (!in_array($token[0], [T_COMMENT, T_DOC_COMMENT, T_CONSTANT_ENCAPSED_STRING])) {
            $withoutText .= $token[1];
        }
    }

    return preg_match('/(?<![\w$>:])(u?sleep|time_nanosleep|time_sleep_until)\s*(\(|::)/i', $withoutText) === 1;
};

// Reports whether a route's closure or class sleeps. The app's own parent classes and traits count too.
$sleeps = function ($route) use ($callsSleep) {
    $action = $route->getAction('uses');
    if ($action instanceof Closure) {
        return $callsSleep(new ReflectionFunction($action));
    }
    $own = new ReflectionClass(strtok($action, '@'));
    foreach (array_merge(class_parents($own->name), class_uses_recursive($own->name)) as $name) {
        $inherited = new ReflectionClass($name);
        if (strpos($inherited->getFileName(), base_path('app/')) === 0 && $callsSleep($inherited)) {
            return true;
        }
    }

    return $callsSleep($own);
};

$describe = function ($route, array $names) use ($resolve, $needsToken) {
    $description = [
        'pattern' => $route->uri(),
        'verbs' => array_values($route->methods()),
        'handler' => $route->getActionName(),
        'name' => (string) $route->getName(),
    ];
    $excluded = $resolve((array) $route->getAction('excluded_middleware'));
    foreach (array_diff($resolve($names), $excluded) as $name) {
        if (class_exists($name) && array_intersect(class_parents($name), $excluded)) {
            continue;
        }
        if (preg_match('/(^auth|\\\\Authenticate)(:|$)/', $name)) {
            $description['login'] = true;
        } elseif (is_a($name, StartSession::class, true)) {
            $description['session'] = true;
        } elseif (method_exists($name, 'tokensMatch') && in_array('POST', $route->methods())) {
            $description['csrf'] = $needsToken($name, $route->uri());
        }
    }

    return $description;
};

$routes = array_values($router->getRoutes()->getRoutes());
$described = array_map(function ($route) use ($describe) {
    return $describe($route, $route->middleware());
}, $routes);

// Add the middleware that the controllers declare, and whether they sleep.
foreach ($routes as $i => $route) {
    try {
        if (in_array('POST', $route->methods()) && empty($described[$i]['login'])) {
            $described[$i] = $describe($route, $route->gatherMiddleware());
            $described[$i]['sleeps'] = $sleeps($route);
        }
    } catch (Throwable $e) {
        // Keep the description without them.
    }
}
