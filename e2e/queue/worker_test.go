package queue

import (
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

const (
	jobs = "scopes: {jobs: {app_limit: 5m, wait: 0s}}"
	held = "scopes: {jobs: {app_limit: 1s, wait: 0s, on_unknown: hold}}"
	// noTimeout turns off Laravel's job timeout. oncegate's PHP code then schedules a
	// SIGALRM to stop the job at the scope's app_limit. With this flag, the test app ignores
	// SIGALRM, so tests can use a short app_limit without jobs being killed on a slow
	// machine.
	noTimeout = "--timeout=0"

	// twice is PHP code that duplicates every queued job.
	twice = `
		for ($bodies = []; $job = Queue::pop(); $job->delete()) $bodies[] = $job->getRawBody();
		foreach ([...$bodies, ...$bodies] as $body) Queue::pushRaw($body);`
)

func TestEachKindOfJobIsClaimed(t *testing.T) {
	onAnyDriver(t, jobs, func(r *laravelFixture) {
		r.run(`
			dispatch(new Nests('job'));
			dispatch(new Encrypted('encrypted'));
			dispatch(new Unique('unique'));
			dispatch(new Bare);
			dispatch(static function () { \App\Ledger::write('closure'); });
			Event::listen(Paid::class, Listener::class);
			event(new Paid);
			Mail::to('student@shop.example')->queue(new Receipt);
			Notification::route('mail', 'student@shop.example')->notify(new Welcome);
			Queue::push(Bare::class.'@byString');
			Queue::getFacadeRoot()->connection()::createPayloadUsing(fn () => ['uuid' => null]);
			dispatch(new Job('no-uuid'));` + twice)
		worker := r.worker()
		r.wantExit(worker, 0, "Not covered: Class@method strings")
		r.want(ledger, "bare closure encrypted job listener mail no-uuid no-uuid notification string string sync unique")
		r.want("SELECT count(*) FROM failed_jobs", "0")
		r.wantCount("jobs", "fresh", 8)
		r.wantCount("jobs", "replay", 8)
		r.wantCount("jobs", "unclaimed", 4)
		if n := strings.Count(string(worker.Output().Bytes()), "running a job without a claim"); n != 2 {
			r.t.Errorf("two kinds of unclaimed jobs were logged %d times", n)
		}
	})
}

func TestLaravelRetryLimitsAreUnchanged(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelFixture) {
		r.run(`dispatch(new Fails('fail'));`)
		r.wantExit(r.worker(), 0)
		r.retryFailed()
		r.run(`dispatch(new Releases('release')); dispatch(new Throws('throw')); dispatch(new FirstCommitFails('commit'));`)
		r.wantExit(r.worker("--tries=3"), 0)
		r.want(ledger, "commit fail fail fail:failed fail:failed release release release throw throw throw throw:failed")
		if len(r.gate.Log("was declined")) > 0 {
			r.t.Error("an exception's message is in oncegate's log")
		}
	})
}

// A batch that contains a chain of two jobs, and a query for its counters.
const (
	batchedChain = `Bus::batch([[new Enrol('a'), new Job('b')]])->dispatch();`
	batchCounts  = "SELECT pending_jobs || ' pending, ' || failed_jobs || ' failed' FROM job_batches"
)

func TestRetryAfterShorterThanTheJob(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelFixture) {
		r.run(batchedChain)
		first, resume := r.pauseAt("a written", "--tries=2")
		second := r.worker("--tries=2")
		testenv.EventuallyWithin(r.t, limit, "the job has been delivered more often than --tries allows", func() bool { return len(r.gate.Log(`"result":"busy"`)) >= 2 })
		resume()
		r.wantExit(first, 0)
		r.wantExit(second, 0)
		r.want(ledger, "a b")
		r.want(batchCounts, "0 pending, 0 failed")
	})
}

func TestWithoutOncegateItRunsTwice(t *testing.T) {
	onAnyDriver(t, jobs, func(r *laravelFixture) {
		r.artisan = "artisan"
		r.run(`dispatch(new Job('a'));`)
		r.pauseAt("a written", "--tries=2")
		r.pauseAt("a written", "--tries=2")
		r.want(ledger, "a a")
	})
}

func TestKeyByValue(t *testing.T) {
	r := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Listener: {unique_by: payment, unique_for: 1h}
  jobs/App\Jobs\Encrypted: {unique_by: name, unique_for: 1s}
  jobs/App\Jobs\Job: {unique_by: misspelt, unique_for: 1h}`)
	r.run(`
		Bus::batch([new Enrol('é 1'), new Enrol('é 1'), new Enrol('é 2'), new Job('job'), new Job('job')])->dispatch();
		dispatch(new Encrypted('again'));
		Event::listen(Paid::class, Listener::class);
		[$one, $two] = [\App\Models\Payment::create(), \App\Models\Payment::create()];
		foreach ([$one, $one, $two] as $payment) event(new Paid($payment));`)
	r.wantExit(r.worker(), 0, "at misspelt, so it is claimed by its UUID", `Encrypted.unique_for is 1s, but retry_after is 1s`)
	r.run(`dispatch(new Encrypted('again'))->delay(4);`)
	r.wantExit(r.worker(), 0)
	r.want(ledger, "again again job job listener listener é 1 é 2")
	r.want(batchCounts, "0 pending, 0 failed")
	r.wantExit(r.operate("events", "list", "--tag", `job=App\Jobs\Listener`), 0, `jobs/App\Jobs\Listener`, "done")
}

func TestTimeoutIsTheAppLimit(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.wantExit(r.worker("--timeout=301"), 1, "scopes.jobs.app_limit")
	r.run(`foreach (['long' => 3600, 'a' => 15] as $name => $seconds) dispatch(tap(new Job($name), fn ($job) => $job->timeout = $seconds));`)
	r.write("storage/hang a begun", "")
	r.wantExit(r.worker("--timeout=300"), -1, "raise that")
	r.run(`\Illuminate\Support\Facades\DB::update("UPDATE failed_jobs SET payload = replace(payload, '\"timeout\":15,', '')");`)
	r.retryFailed()
	// The retry of job "a" should wait only for that job's 15 s timeout. If it waited for
	// the scope's app_limit or the worker's --timeout, which are five minutes, wantExit
	// would time out.
	r.wantExit(r.worker("--tries=2"), 0)
	r.want(ledger, "a a:failed long:failed long:failed")
	r.wantCount("jobs", "unknown", 1)
}

func TestJobWithoutATimeoutIsStoppedAtTheAppLimit(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--timeout=1", "--once"} {
		t.Run(flag, func(t *testing.T) {
			r := servedLaravelFixture(t, "database", held)
			r.run(`dispatch(tap(new Job('a', 60_000), fn ($job) => $job->timeout = 0));`)
			r.wantExit(r.worker(flag, "--tries=2"), -1, "are stopped after 1s")
			r.want(ledger, "")
		})
	}
}

func TestWorkerWarnsWithoutPcntl(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.run(`dispatch(new Job('a'));`)
	r.wantExit(r.start("php", "-d", "disable_functions=pcntl_alarm", r.artisan, "queue:work", "--once"), 0, "install pcntl")
	r.want(ledger, "a")
}

// afterOneWait returns a fixture with a queued job of the given class. The job has been
// postponed once, because another job with the same unique_by value had the claim.
func afterOneWait(t *testing.T, class string) *laravelFixture {
	r := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m, wait: 0s}
  jobs/App\Jobs\`+class+`: {unique_by: name, unique_for: 1h}`)
	r.run(`dispatch(new ` + class + `('a'))->onQueue('other'); dispatch(new ` + class + `('a'));`)
	other, resume := r.pauseAt("a written", "--once", "--queue=other")
	r.wantExit(r.worker("--once"), 0, "is busy")
	resume()
	r.wantExit(other, 0)
	return r
}

func TestWaitingDoesNotCountAsTry(t *testing.T) {
	r := afterOneWait(t, "Releases")
	r.wantExit(r.worker("--tries=1"), 0)
	r.want(ledger, "a a a:failed")
	r.retryFailed() // grants one new try, with no extra one for the earlier wait
	r.wantExit(r.worker("--tries=1"), 0)
	r.want(ledger, "a a a a:failed a:failed")
}

func TestJobThatWaitedAndThrowsHasAllItsTries(t *testing.T) {
	r := afterOneWait(t, "Throws")
	r.wantExit(r.worker("--tries=2"), 0)
	r.want(ledger, "a a a a:failed a:failed")
}

func TestJobThatWaitedForItsKilledRunHasAllItsTries(t *testing.T) {
	r := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 4s, wait: 0s}}")
	r.run(`dispatch(new Throws('a'));`)
	r.killAt("a begun", noTimeout, "--tries=3")
	r.wantExit(r.worker(noTimeout, "--tries=3"), 0)
	r.want(ledger, "a a a:failed")
}

func TestWorkOnceRejectsTimeoutAboveAppLimit(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.run(`dispatch(tap(new Job('long'), fn ($job) => $job->timeout = 3600));`)
	r.wantExit(r.worker("--once"), 0, "raise that")
	r.want(ledger, "long:failed")
}
