<?php

// Laravel 11 and later read this list. Laravel 8 reads the one in config/app.php.
return [App\Providers\AppServiceProvider::class];
