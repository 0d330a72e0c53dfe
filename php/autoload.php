<?php

// Loads oncegate's classes without Composer, because they are not among the app's dependencies.

spl_autoload_register(function (string $class): void {
    if (!str_starts_with($class, 'Oncegate\\')) {
        return;
    }
    $file = __DIR__ . strtr(substr($class, strlen('Oncegate')), '\\', '/') . '.php';
    if (is_file($file)) {
        require $file;
    }
});
