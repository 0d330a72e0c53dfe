<?php

require_once 'Illuminate/autoload.php';
require_once 'GuzzleHttp/autoload.php';
require_once 'Symfony/Component/HttpClient/autoload.php';

// The small classes of a namespace share one file: App\Jobs\Refund is in app/Jobs.php.
spl_autoload_register(function (string $class): void {
    $path = __DIR__.'/../'.lcfirst(strtr($class, '\\', '/'));
    foreach (str_starts_with($class, 'App\\') ? [dirname($path).'.php', "$path.php"] : [] as $file) {
        if (is_file($file)) {
            require_once $file;

            return;
        }
    }
});
