<?php

// Laravel comes from "composer install", or else from Debian's php-laravel-framework.
require_once is_dir(__DIR__ . '/../vendor') ? __DIR__ . '/../vendor/autoload.php' : 'Illuminate/autoload.php';
require_once __DIR__ . '/../autoload.php';
require_once __DIR__ . '/DatabaseTestCase.php';
