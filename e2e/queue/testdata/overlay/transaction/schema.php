<?php

// Creates the tables of schema.sql that the transaction tests need, on MariaDB or SQLite.

use Illuminate\Support\Facades\DB;

$id = [
    'mysql' => 'bigint AUTO_INCREMENT PRIMARY KEY',
    'sqlite' => 'integer PRIMARY KEY AUTOINCREMENT',
][DB::getDriverName()];

preg_match_all('/CREATE TABLE (jobs|failed_jobs|job_batches|ledger) [^;]+/', file_get_contents('schema.sql'), $tables);
foreach ($tables[0] as $statement) {
    DB::statement(str_replace('bigserial', $id, $statement));
}
