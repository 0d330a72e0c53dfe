package queue

import "testing"

func TestMiddlewareFailsAfterTheEffect(t *testing.T) {
	f := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 5m, on_unknown: hold}}")
	f.run(`
		dispatch(new Job('a'))->through([new ThrowsAfterwards]);
		dispatch(new Job('b'))->through([new \Illuminate\Queue\Middleware\ThrottlesExceptions, new ThrowsAfterwards]);
		dispatch(new Releases('c'));`)
	f.wantExit(f.worker("--tries=3"), 0)
	f.want(ledger, "a a:failed b b:failed c c c")
	f.wantCount("jobs", "unknown", 2)
}

func TestDroppedJobReleasesItsUniqueValue(t *testing.T) {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m, on_unknown: hold}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Throws: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Wraps: {unique_by: name, unique_for: 1h, unknown_exceptions: LogicException}`)
	f.run(`
		dispatch(new Job('by-uuid'))->through([new Drops]);
		dispatch(new Enrol('a'))->through([new Drops]);
		dispatch(new Enrol('a'));
		foreach ([new Throws('b'), new Throws('b'), new Wraps('c'), new Wraps('c')] as $job) dispatch($job)->through([new Swallows]);`)
	f.wantExit(f.worker(), 0)
	f.want(ledger, "a b b c c:failed")
	f.wantCount("jobs", "fresh", 1)
}
