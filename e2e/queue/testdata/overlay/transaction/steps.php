<?php

// The wrapper begins its transaction after Laravel's own middleware. A middleware in Laravel's
// namespace can therefore stop the worker just before BEGIN and just after COMMIT.

namespace Illuminate\Queue\Middleware;

use App\Ledger;

class Steps
{
    public function handle($job, $next)
    {
        Ledger::step('before BEGIN');
        $next($job);
        Ledger::step('after COMMIT');
    }
}
