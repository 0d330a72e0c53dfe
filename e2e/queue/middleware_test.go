package queue

import "testing"

func TestMiddlewareFailsAfterTheEffect(t *testing.T) {
	r := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 5m, on_unknown: hold}}")
	r.run(`
		dispatch(new Job('a'))->through([new ThrowsAfterwards]);
		dispatch(new Job('b'))->through([new \Illuminate\Queue\Middleware\ThrottlesExceptions, new ThrowsAfterwards]);
		dispatch(new Releases('c'));`)
	r.wantExit(r.worker("--tries=3"), 0)
	r.want(ledger, "a a:failed b b:failed c c c")
	r.wantCount("jobs", "unknown", 2)
}

func TestDroppedJobReleasesItsUniqueValue(t *testing.T) {
	r := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m, on_unknown: hold}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Throws: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Wraps: {unique_by: name, unique_for: 1h, unknown_exceptions: LogicException}`)
	r.run(`
		dispatch(new Job('by-uuid'))->through([new Drops]);
		dispatch(new Enrol('a'))->through([new Drops]);
		dispatch(new Enrol('a'));
		foreach ([new Throws('b'), new Throws('b'), new Wraps('c'), new Wraps('c')] as $job) dispatch($job)->through([new Swallows]);`)
	r.wantExit(r.worker(), 0)
	r.want(ledger, "a b b c c:failed")
	r.wantCount("jobs", "fresh", 1)
}
