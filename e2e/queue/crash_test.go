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
	onEachDriver(t, recorded("1s"), func(f *laravelFixture) {
		f.run(`Bus::batch([[new Recorded('a'), new Job('b')]])->dispatch();`)
		for _, step := range []string{"taken", "a begun", "a written", "a settled"} {
			f.killAt(step, noTimeout, "--tries=4")
		}
		for _, step := range []string{"a pushed", "b settled", "b pushed"} {
			f.killAt(step, noTimeout, "--tries=1")
		}
		f.wantExit(f.worker(noTimeout, "--tries=1"), 0)
		f.want(ledger, "a b")
		f.want(batchCounts, "0 pending, 0 failed")
		f.want("SELECT count(*) FROM failed_jobs", "0")
	})
}

func TestHeldJobWaitsForAnOperator(t *testing.T) {
	t.Parallel()
	for step, verb := range map[string]string{"a begun": "retry", "a written": "mark-done"} {
		t.Run(step, func(t *testing.T) {
			f := servedLaravelFixture(t, "redis", held)
			f.run(`Bus::chain([new Job('a'), new Job('b')])->dispatch();`)
			f.killAt(step, noTimeout)
			f.wantExit(f.worker(noTimeout, "--tries=0"), 0)
			f.want(`SELECT exception LIKE '%Held: %oncegate events show%' FROM failed_jobs`, "true")
			uuid := f.query("SELECT uuid FROM failed_jobs")
			f.wantExit(f.operate("events", "list", "--needs-attention"), 0, uuid)
			f.wantExit(f.operate("events", verb, "jobs:"+uuid, "--reason", "checked", "--yes"), 0)
			f.retryFailed()
			f.wantExit(f.worker(noTimeout), 0)
			f.want(ledger, "a a:failed b")
		})
	}
}

func TestUnknownExceptionIsNotTriedAgain(t *testing.T) {
	f := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 5m, on_unknown: hold, unknown_exceptions: LogicException}}")
	f.run(`dispatch(new Throws('a'));`)
	f.wantExit(f.worker("--tries=3"), 0)
	f.want(ledger, "a a:failed")
}

func TestUnknownExceptionCountsThoughMiddlewareCatchesIt(t *testing.T) {
	for class, want := range map[string]string{
		"LogicException": "a a:failed b b:failed",
		"TypeError":      "a a a a:failed b b b b:failed",
	} {
		t.Run(class, func(t *testing.T) {
			f := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 5m, on_unknown: hold, unknown_exceptions: "+class+"}}")
			f.run(`dispatch(new Throttled('a')); dispatch(new Wraps('b'));`)
			f.wantExit(f.worker("--tries=3"), 0)
			f.want(ledger, want)
		})
	}
}

func TestChangedChainOutlivesItsWorker(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`Bus::chain([new Prepends('a'), new Job('b'), new Job('c')])->dispatch();`)
	f.killAt("a settled")
	f.wantExit(f.worker(), 0)
	f.want(ledger, "a b c prepended")
}

func TestKilledWhileCountingTheBatch(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`Bus::batch([new Job('a')])->then(static function () { \App\Ledger::step('counted'); })->dispatch();`)
	f.killAt("counted")
	awaitOutput(t, f.worker(), "/batch is held")
	f.want(ledger, "a")
	f.want(batchCounts, "0 pending, 0 failed")
}

func TestWorkerPausesWhileOncegateIsDown(t *testing.T) {
	onAnyDriver(t, jobs, func(f *laravelFixture) {
		f.gate.Kill(f.t)
		f.run(`dispatch(new Job('a')); dispatch(new Job('b'));`)
		daemon, once := f.worker(), f.worker("--once")
		awaitOutput(f.t, daemon, "taking no jobs")
		awaitOutput(f.t, once, "taking no jobs")
		f.want(ledger, "")
		once.Pause(f.t) // two workers would take each other's jobs on a slow machine
		f.gate.Start(f.t)
		f.wantExit(daemon, 0)
		once.Resume(f.t)
		f.wantExit(once, 0, "taking jobs again")
		f.want(ledger, "a b")
	})
}

func TestOncegateDownBeforeClaim(t *testing.T) {
	onEachDriver(t, jobs, func(f *laravelFixture) {
		f.run(`dispatch(new Job('a'));`)
		worker, resume := f.pauseAt("taken", "--timeout=10")
		f.gate.Kill(f.t)
		resume()
		f.wantExit(worker, 1, "the job was requeued")
		f.want(ledger, "")
		f.gate.Start(f.t)
		f.wantExit(f.worker("--tries=1"), 0)
		f.want(ledger, "a")
	})
}

// A try counts toward --tries even if the worker died before it claimed the job. oncegate
// finds no claim, and cannot rule out that a worker without oncegate ran the job.
func TestKillBeforeClaimCountsAsTry(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`dispatch(new Job('a'));`)
	f.killAt("taken", "--tries=1")
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a:failed")
	f.retryFailed()
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a a:failed")
}

func TestOncegateDownBeforeSettle(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`dispatch(new Job('a'));` + twice)
	worker, resume := f.pauseAt("a written", "--timeout=10")
	f.gate.Kill(t)
	resume()
	awaitOutput(t, worker, "could not save a job's outcome")
	f.gate.Start(t)
	f.wantExit(worker, 0, "is already done; skipping the job")
	f.want(ledger, "a")
}

func TestStoreDownLongerThanLeaseAndAppLimit(t *testing.T) {
	store := testenv.Redis(t)
	f := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 1s}}\nnamespace: shop\nstore: "+store.URL)
	f.run(`dispatch(new Job('a')); dispatch(new Job('b'));` + twice)
	worker, resume := f.pauseAt("a written", noTimeout)
	store.Kill(t)
	resume()
	awaitOutput(t, worker, "taking no jobs") // after store_timeout
	time.Sleep(5 * time.Second)              // the rest of the lease
	f.gate.Kill(t)
	store.Start(t)
	f.gate.Start(t)
	f.wantExit(worker, 0)
	f.want(ledger, "a b")
}
