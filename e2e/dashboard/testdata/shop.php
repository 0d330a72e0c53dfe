<?php
// This handler charges the order on every run. X-Fault selects how the first attempt fails.

$event = json_decode(file_get_contents('php://input'), true);
$fault = ($_SERVER['HTTP_ONCEGATE_ATTEMPT'] ?? '') === '1' ? $_SERVER['HTTP_X_FAULT'] ?? '' : '';

if ($fault === 'database down') {
    http_response_code(500);
    exit('SQLSTATE[HY000] [2002] Connection refused');
}
if ($fault !== 'hangs before') {
    file_put_contents(__DIR__.'/charges', $event['data']['object']['metadata']['order']."\n", FILE_APPEND | LOCK_EX);
}
if ($fault === 'killed after') {
    posix_kill(getmypid(), 9);
}
if (str_starts_with($fault, 'hangs')) {
    sleep(600);
}
echo '{"received":true}';
