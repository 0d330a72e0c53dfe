<?php

// Reads a JSON list of base64-encoded .env files from standard input. For each file, prints
// what Laravel's env() returns for its variables, or null if Laravel rejects the file.

use Illuminate\Support\Env;

require 'Illuminate/autoload.php';

const NOT_SET = 0;

$results = [];
foreach (json_decode(stream_get_contents(STDIN)) as $encoded) {
    file_put_contents('.env', base64_decode($encoded));
    try {
        $loaded = Dotenv\Dotenv::create(Env::getRepository(), getcwd())->load();
    } catch (Dotenv\Exception\InvalidFileException $e) {
        $results[] = null;
        continue;
    } finally {
        unlink('.env');
    }

    $values = [];
    foreach (array_keys($loaded) as $name) {
        $value = env($name, NOT_SET);
        if ($value !== NOT_SET) {
            $values[$name] = is_bool($value) ? var_export($value, true) : $value;
        }
        Env::getRepository()->clear($name);
    }
    $results[] = (object) $values;
}
echo json_encode($results, JSON_THROW_ON_ERROR);
