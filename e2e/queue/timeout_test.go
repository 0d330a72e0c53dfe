package queue

import "testing"

// throwingWorker is an autoloader whose Laravel can throw a timeout into the job instead of killing the
// worker. Laravel has that property since 13.33, so an earlier version's class is changed as it loads.
const throwingWorker = `<?php
require_once 'Illuminate/autoload.php';
$code = file_get_contents(stream_resolve_include_path('Illuminate/Queue/Worker.php'));
if (!str_contains($code, 'killOnTimeout')) {
    $code = preg_replace('/^class Worker\s*{/m', '$0 public static $killOnTimeout = true;', $code);
    $code = preg_replace('/\$this->kill\(\s*static::/', 'if ($job && !static::$killOnTimeout) throw $e; $0', $code, 1);
    eval("?>$code");
}
Illuminate\Queue\Worker::$killOnTimeout = false;
`

func TestTrackedJobOutcomesIfTimeoutIsThrown(t *testing.T) {
	const timesOut = `posix_kill(getmypid(), SIGALRM); sleep(60);`
	const catches = `try { ` + timesOut + ` } catch (\Exception) { Ledger::write("caught"); }`
	f := servedLaravelFixture(t, "redis", tracked)
	f.write("vendor/autoload.php", throwingWorker)
	f.runCases("", map[string]jobCase{
		"caught":             {`new Runs('a', '` + catches + `')`, "a caught"},
		"caught and counted": {`(new Runs('a', '` + catches + `'))->with('maxExceptions', 2)`, "a caught"},
		"third try":          {`new Runs('a', 'if ($this->attempts() < 3) { ` + timesOut + ` }')`, "a"},
		"no fourth try":      {`new Runs('a', 'if ($this->attempts() < 4) { ` + timesOut + ` }')`, "a:failed"},
	})
	if held := f.heldFeatures(); len(held) > 0 {
		t.Errorf("these jobs are held: %v, want none", held)
	}
}
