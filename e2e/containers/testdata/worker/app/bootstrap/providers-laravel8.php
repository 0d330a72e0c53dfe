<?php

// On Laravel 8, e2e/testdata/app/config/app.php adds these service providers to its own list.
return [
    Illuminate\Bus\BusServiceProvider::class,
    Illuminate\Foundation\Providers\ArtisanServiceProvider::class,
    Illuminate\Queue\QueueServiceProvider::class,
];
