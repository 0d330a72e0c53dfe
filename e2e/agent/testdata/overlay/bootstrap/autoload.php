<?php

require_once 'Illuminate/autoload.php';
require_once 'GuzzleHttp/autoload.php';

// Without Composer, the agent looks for libraries on the include path.
set_include_path(get_include_path().PATH_SEPARATOR.dirname(__DIR__));

// Like Composer's autoloader, this one puts itself ahead of those that are already registered.
spl_autoload_register(function (string $class): void {
    $path = preg_replace('#^App/#', 'app/', strtr($class, '\\', '/'));
    if (preg_match('#^(app|OpenTelemetry|Stripe|Twilio)/#', $path) && is_file($file = dirname(__DIR__)."/$path.php")) {
        require $file;
    }
}, true, true);
