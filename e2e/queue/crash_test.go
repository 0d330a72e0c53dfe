package queue

import (
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// recorded returns the scopes for Recorded jobs, which insert a row of their own with their
// effect and can therefore be retried after a crash.
func recorded(appLimit string) string {
	return `
scopes:
  jobs: {app_limit: ` + appLimit + `, wait: 0s}
  jobs/App\Jobs\Recorded: {unique_by: name, unique_for: 1h, on_unknown: retry}`
}

// The worker is killed at each step of a job chain in turn. Once a job is done, its
// redeliveries must not count as tries, so the chain completes even with --tries=1.
func TestWorkerKilledAtEachStep(t *testing.T) {
	onEachDriver(t, recorded("1s"), func(r *laravelFixture) {
		r.run(`Bus::batch([[new Recorded('a'), new Job('b')]])->dispatch();`)
		for _, step := range []string{"taken", "a begun", "a written", "a settled"} {
			r.killAt(step, noTimeout, "--tries=4")
		}
		for _, step := range []string{"a pushed", "b settled", "b pushed"} {
			r.killAt(step, noTimeout, "--tries=1")
		}
		r.wantExit(r.worker(noTimeout, "--tries=1"), 0)
		r.want(ledger, "a b")
		r.want(batchCounts, "0 pending, 0 failed")
		r.want("SELECT count(*) FROM failed_jobs", "0")
	})
}

func TestHeldJobWaitsForAnOperator(t *testing.T) {
	t.Parallel()
	for step, verb := range map[string]string{"a begun": "retry", "a written": "mark-done"} {
		t.Run(step, func(t *testing.T) {
			r := servedLaravelFixture(t, "redis", held)
			r.run(`Bus::chain([new Job('a'), new Job('b')])->dispatch();`)
			r.killAt(step, noTimeout)
			r.wantExit(r.worker(noTimeout, "--tries=0"), 0)
			r.want(`SELECT exception LIKE '%Held: %oncegate events show%' FROM failed_jobs`, "true")
			uuid := r.query("SELECT uuid FROM failed_jobs")
			r.wantExit(r.operate("events", "list", "--needs-attention"), 0, uuid)
			r.wantExit(r.operate("events", verb, "jobs:"+uuid, "--reason", "checked", "--yes"), 0)
			r.retryFailed()
			r.wantExit(r.worker(noTimeout), 0)
			r.want(ledger, "a a:failed b")
		})
	}
}

func TestUnknownExceptionIsNotTriedAgain(t *testing.T) {
	r := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 5m, on_unknown: hold, unknown_exceptions: LogicException}}")
	r.run(`dispatch(new Throws('a'));`)
	r.wantExit(r.worker("--tries=3"), 0)
	r.want(ledger, "a a:failed")
}

func TestUnknownExceptionCountsThoughMiddlewareCatchesIt(t *testing.T) {
	for class, want := range map[string]string{
		"LogicException": "a a:failed b b:failed",
		"TypeError":      "a a a a:failed b b b b:failed",
	} {
		t.Run(class, func(t *testing.T) {
			r := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 5m, on_unknown: hold, unknown_exceptions: "+class+"}}")
			r.run(`dispatch(new Throttled('a')); dispatch(new Wraps('b'));`)
			r.wantExit(r.worker("--tries=3"), 0)
			r.want(ledger, want)
		})
	}
}

func TestChangedChainOutlivesItsWorker(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.run(`Bus::chain([new Prepends('a'), new Job('b'), new Job('c')])->dispatch();`)
	r.killAt("a settled")
	r.wantExit(r.worker(), 0)
	r.want(ledger, "a b c prepended")
}

func TestKilledWhileCountingTheBatch(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.run(`Bus::batch([new Job('a')])->then(static function () { \App\Ledger::step('counted'); })->dispatch();`)
	r.killAt("counted")
	awaitOutput(t, r.worker(), "/batch is held")
	r.want(ledger, "a")
	r.want(batchCounts, "0 pending, 0 failed")
}

func TestWorkerPausesWhileOncegateIsDown(t *testing.T) {
	onAnyDriver(t, jobs, func(r *laravelFixture) {
		r.gate.Kill(r.t)
		r.run(`dispatch(new Job('a')); dispatch(new Job('b'));`)
		daemon, once := r.worker(), r.worker("--once")
		awaitOutput(r.t, daemon, "taking no jobs")
		awaitOutput(r.t, once, "taking no jobs")
		r.want(ledger, "")
		once.Pause(r.t) // two workers would take each other's jobs on a slow machine
		r.gate.Start(r.t)
		r.wantExit(daemon, 0)
		once.Resume(r.t)
		r.wantExit(once, 0, "taking jobs again")
		r.want(ledger, "a b")
	})
}

func TestOncegateDownBeforeClaim(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelFixture) {
		r.run(`dispatch(new Job('a'));`)
		worker, resume := r.pauseAt("taken", "--timeout=10")
		r.gate.Kill(r.t)
		resume()
		r.wantExit(worker, 1, "the job was requeued")
		r.want(ledger, "")
		r.gate.Start(r.t)
		r.wantExit(r.worker("--tries=1"), 0)
		r.want(ledger, "a")
	})
}

// A try counts toward --tries even if the worker died before it claimed the job. oncegate
// finds no claim, and cannot rule out that a worker without oncegate ran the job.
func TestKillBeforeClaimCountsAsTry(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.run(`dispatch(new Job('a'));`)
	r.killAt("taken", "--tries=1")
	r.wantExit(r.worker("--tries=1"), 0)
	r.want(ledger, "a:failed")
	r.retryFailed()
	r.wantExit(r.worker("--tries=1"), 0)
	r.want(ledger, "a a:failed")
}

func TestOncegateDownBeforeSettle(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.run(`dispatch(new Job('a'));` + twice)
	worker, resume := r.pauseAt("a written", "--timeout=10")
	r.gate.Kill(t)
	resume()
	awaitOutput(t, worker, "could not save a job's outcome")
	r.gate.Start(t)
	r.wantExit(worker, 0, "is already done; skipping the job")
	r.want(ledger, "a")
}

func TestStoreDownLongerThanLeaseAndAppLimit(t *testing.T) {
	store := testenv.Redis(t)
	r := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 1s}}\nnamespace: shop\nstore: "+store.URL)
	r.run(`dispatch(new Job('a')); dispatch(new Job('b'));` + twice)
	worker, resume := r.pauseAt("a written", noTimeout)
	store.Kill(t)
	resume()
	awaitOutput(t, worker, "taking no jobs") // after store_timeout
	time.Sleep(5 * time.Second)              // the rest of the lease
	r.gate.Kill(t)
	store.Start(t)
	r.gate.Start(t)
	r.wantExit(worker, 0)
	r.want(ledger, "a b")
}
