<?php

// A handler that appends each event's ID to the file "effects". The event says what goes wrong first.
$event = json_decode(file_get_contents('php://input'));
chdir(getenv('DATA'));

if ($event->fault === 'kill' && !file_exists("killed-$event->id")) {
    touch("killed-$event->id");
    exec('kill -9 ' . getmypid());
}

file_put_contents('effects', "$event->id\n", FILE_APPEND | LOCK_EX);

while ($event->fault === 'hang' && !file_exists('finish')) {
    usleep(100000);
}
echo 'done';
