<?php

// oncegate runs Laravel's own job middleware outside the transaction. This middleware is in
// Laravel's namespace, so that a test can stop the worker just before BEGIN or just after COMMIT.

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
