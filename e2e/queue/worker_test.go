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
	onAnyDriver(t, jobs, func(f *laravelFixture) {
		f.run(`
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
		worker := f.worker()
		f.wantExit(worker, 0, "Not covered: Class@method strings")
		f.want(ledger, "bare closure encrypted job listener mail no-uuid no-uuid notification string string sync unique")
		f.want("SELECT count(*) FROM failed_jobs", "0")
		f.wantCount("jobs", "fresh", 8)
		f.wantCount("jobs", "replay", 8)
		f.wantCount("jobs", "unclaimed", 4)
		if n := strings.Count(string(worker.Output().Bytes()), "running a job without a claim"); n != 2 {
			f.t.Errorf("two kinds of unclaimed jobs were logged %d times", n)
		}
	})
}

func TestLaravelRetryLimitsAreUnchanged(t *testing.T) {
	onEachDriver(t, jobs, func(f *laravelFixture) {
		f.run(`dispatch(new Fails('fail'));`)
		f.wantExit(f.worker(), 0)
		f.retryFailed()
		f.run(`dispatch(new Releases('release')); dispatch(new Throws('throw')); dispatch(new FirstCommitFails('commit'));`)
		f.wantExit(f.worker("--tries=3"), 0)
		f.want(ledger, "commit fail fail fail:failed fail:failed release release release throw throw throw throw:failed")
		if len(f.gate.Log("was declined")) > 0 {
			f.t.Error("an exception's message is in oncegate's log")
		}
	})
}

// A batch that contains a chain of two jobs, and a query for its counters.
const (
	batchedChain = `Bus::batch([[new Enrol('a'), new Job('b')]])->dispatch();`
	batchCounts  = "SELECT pending_jobs || ' pending, ' || failed_jobs || ' failed' FROM job_batches"
)

func TestRetryAfterShorterThanTheJob(t *testing.T) {
	onEachDriver(t, jobs, func(f *laravelFixture) {
		f.run(batchedChain)
		first, resume := f.pauseAt("a written", "--tries=2")
		second := f.worker("--tries=2")
		testenv.EventuallyWithin(f.t, limit, "the job has been delivered more often than --tries allows", func() bool { return len(f.gate.Log(`"result":"busy"`)) >= 2 })
		resume()
		f.wantExit(first, 0)
		f.wantExit(second, 0)
		f.want(ledger, "a b")
		f.want(batchCounts, "0 pending, 0 failed")
	})
}

func TestWithoutOncegateItRunsTwice(t *testing.T) {
	onAnyDriver(t, jobs, func(f *laravelFixture) {
		f.artisan = "artisan"
		f.run(`dispatch(new Job('a'));`)
		f.pauseAt("a written", "--tries=2")
		f.pauseAt("a written", "--tries=2")
		f.want(ledger, "a a")
	})
}

func TestKeyByValue(t *testing.T) {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Listener: {unique_by: payment, unique_for: 1h}
  jobs/App\Jobs\Encrypted: {unique_by: name, unique_for: 1s}
  jobs/App\Jobs\Job: {unique_by: misspelt, unique_for: 1h}`)
	f.run(`
		Bus::batch([new Enrol('é 1'), new Enrol('é 1'), new Enrol('é 2'), new Job('job'), new Job('job')])->dispatch();
		dispatch(new Encrypted('again'));
		Event::listen(Paid::class, Listener::class);
		[$one, $two] = [\App\Models\Payment::create(), \App\Models\Payment::create()];
		foreach ([$one, $one, $two] as $payment) event(new Paid($payment));`)
	f.wantExit(f.worker(), 0, "at misspelt, so it is claimed by its UUID", `Encrypted.unique_for is 1s, but retry_after is 1s`)
	f.run(`dispatch(new Encrypted('again'))->delay(4);`)
	f.wantExit(f.worker(), 0)
	f.want(ledger, "again again job job listener listener é 1 é 2")
	f.want(batchCounts, "0 pending, 0 failed")
	f.wantExit(f.operate("events", "list", "--tag", `job=App\Jobs\Listener`), 0, `jobs/App\Jobs\Listener`, "done")
}

func TestTimeoutIsTheAppLimit(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.wantExit(f.worker("--timeout=301"), 1, "scopes.jobs.app_limit")
	f.run(`foreach (['long' => 3600, 'a' => 15] as $name => $seconds) dispatch(tap(new Job($name), fn ($job) => $job->timeout = $seconds));`)
	f.write("storage/hang a begun", "")
	f.wantExit(f.worker("--timeout=300"), -1, "raise that")
	f.run(`\Illuminate\Support\Facades\DB::update("UPDATE failed_jobs SET payload = replace(payload, '\"timeout\":15,', '')");`)
	f.retryFailed()
	// The retry of job "a" should wait only for that job's 15 s timeout. If it waited for
	// the scope's app_limit or the worker's --timeout, which are five minutes, wantExit
	// would time out.
	f.wantExit(f.worker("--tries=2"), 0)
	f.want(ledger, "a a:failed long:failed long:failed")
	f.wantCount("jobs", "unknown", 1)
}

func TestJobWithoutATimeoutIsStoppedAtTheAppLimit(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--timeout=1", "--once"} {
		t.Run(flag, func(t *testing.T) {
			f := servedLaravelFixture(t, "database", held)
			f.run(`dispatch(tap(new Job('a', 60_000), fn ($job) => $job->timeout = 0));`)
			f.wantExit(f.worker(flag, "--tries=2"), -1, "are stopped after 1s")
			f.want(ledger, "")
		})
	}
}

func TestWorkerWarnsWithoutPcntl(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`dispatch(new Job('a'));`)
	f.wantExit(f.start("php", "-d", "disable_functions=pcntl_alarm", f.artisan, "queue:work", "--once"), 0, "install pcntl")
	f.want(ledger, "a")
}

// afterOneWait returns a fixture with a queued job of the given class. The job has been
// postponed once, because another job with the same unique_by value had the claim.
func afterOneWait(t *testing.T, class string) *laravelFixture {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m, wait: 0s}
  jobs/App\Jobs\`+class+`: {unique_by: name, unique_for: 1h}`)
	f.run(`dispatch(new ` + class + `('a'))->onQueue('other'); dispatch(new ` + class + `('a'));`)
	other, resume := f.pauseAt("a written", "--once", "--queue=other")
	f.wantExit(f.worker("--once"), 0, "is busy")
	resume()
	f.wantExit(other, 0)
	return f
}

func TestWaitingDoesNotCountAsTry(t *testing.T) {
	f := afterOneWait(t, "Releases")
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a a a:failed")
	f.retryFailed() // grants one new try, with no extra one for the earlier wait
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a a a a:failed a:failed")
}

func TestJobThatWaitedAndThrowsHasAllItsTries(t *testing.T) {
	f := afterOneWait(t, "Throws")
	f.wantExit(f.worker("--tries=2"), 0)
	f.want(ledger, "a a a a:failed a:failed")
}

func TestJobThatWaitedForItsKilledRunHasAllItsTries(t *testing.T) {
	f := servedLaravelFixture(t, "database", "scopes: {jobs: {app_limit: 4s, wait: 0s}}")
	f.run(`dispatch(new Throws('a'));`)
	f.killAt("a begun", noTimeout, "--tries=3")
	f.wantExit(f.worker(noTimeout, "--tries=3"), 0)
	f.want(ledger, "a a a:failed")
}

func TestWorkOnceRejectsTimeoutAboveAppLimit(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`dispatch(tap(new Job('long'), fn ($job) => $job->timeout = 3600));`)
	f.wantExit(f.worker("--once"), 0, "raise that")
	f.want(ledger, "long:failed")
}
