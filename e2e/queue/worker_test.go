package queue

import (
	"strings"
	"testing"
)

const (
	jobs = "scopes: {jobs: {app_limit: 5m, wait: 0s}}"
	held = "scopes: {jobs: {app_limit: 1s, wait: 0s, on_unknown: hold}}"
	// noTimeout leaves the app limit to the scope, and the app ignores its alarm: a short one
	// fails no job on a slow machine.
	noTimeout = "--timeout=0"

	// twice puts each job into the queue once more, as a broker may.
	twice = `
		for ($bodies = []; $job = Queue::pop(); $job->delete()) $bodies[] = $job->getRawBody();
		foreach ([...$bodies, ...$bodies] as $body) Queue::pushRaw($body);`
)

func TestEachKindOfJobIsClaimed(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelRig) {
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
		r.ends(worker, 0, "Not covered: Class@method strings")
		r.want(ledger, "bare closure encrypted job listener mail no-uuid no-uuid notification string string sync unique")
		r.want("SELECT count(*) FROM failed_jobs", "0")
		r.wantCount("jobs", "fresh", 8)
		r.wantCount("jobs", "replay", 8)
		r.wantCount("jobs", "unclaimed", 4)
		if n := strings.Count(string(worker.Output().Bytes()), "runs unclaimed"); n != 2 {
			r.t.Errorf("two kinds of unclaimed jobs were logged %d times", n)
		}
	})
}

func TestTriesStayLaravels(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelRig) {
		r.run(`dispatch(new Fails('fail'));`)
		r.ends(r.worker(), 0)
		r.retryFailed()
		r.run(`dispatch(new Releases('release')); dispatch(new Throws('throw')); dispatch(new FirstCommitFails('commit'));`)
		r.ends(r.worker("--tries=3"), 0)
		r.want(ledger, "commit fail fail fail:failed fail:failed release release release throw throw throw throw:failed")
		if len(r.gate.Log("was declined")) > 0 {
			r.t.Error("an exception's message is in oncegate's log")
		}
	})
}

// A batch of two, which are a chain.
const (
	batchedChain = `Bus::batch([[new Enrol('a'), new Job('b')]])->dispatch();`
	batchCounts  = "SELECT pending_jobs || ' pending, ' || failed_jobs || ' failed' FROM job_batches"
)

func TestRetryAfterShorterThanTheJob(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelRig) {
		r.run(batchedChain)
		first, resume := r.pauseAt("a written", "--tries=2")
		second := r.worker("--tries=2")
		eventually(r.t, "it was handed out more often than it has tries", func() bool { return len(r.gate.Log(`"result":"busy"`)) >= 2 })
		resume()
		r.ends(first, 0)
		r.ends(second, 0)
		r.want(ledger, "a b")
		r.want(batchCounts, "0 pending, 0 failed")
	})
}

func TestWithoutOncegateItRunsTwice(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelRig) {
		r.artisan = "artisan"
		r.run(`dispatch(new Job('a'));`)
		r.pauseAt("a written", "--tries=2")
		r.pauseAt("a written", "--tries=2")
		r.want(ledger, "a a")
	})
}

func TestKeyByValue(t *testing.T) {
	r := servedLaravelRig(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {value: name, for: 1h}
  jobs/App\Jobs\Listener: {value: payment, for: 1h}
  jobs/App\Jobs\Encrypted: {value: name, for: 1s}
  jobs/App\Jobs\Job: {value: misspelt, for: 1h}`)
	r.run(`
		Bus::batch([new Enrol('é 1'), new Enrol('é 1'), new Enrol('é 2'), new Job('job'), new Job('job')])->dispatch();
		dispatch(new Encrypted('again'));
		Event::listen(Paid::class, Listener::class);
		[$one, $two] = [\App\Models\Payment::create(), \App\Models\Payment::create()];
		foreach ([$one, $one, $two] as $payment) event(new Paid($payment));`)
	r.ends(r.worker(), 0, "at misspelt, and is claimed by its UUID", `Encrypted.for is 1s, and retry_after 1s`)
	r.run(`dispatch(new Encrypted('again'))->delay(4);`)
	r.ends(r.worker(), 0)
	r.want(ledger, "again again job job listener listener é 1 é 2")
	r.want(batchCounts, "0 pending, 0 failed")
	r.ends(r.operate("claims", "ls", "--tag", `job=App\Jobs\Listener`), 0, `jobs/App\Jobs\Listener`, "done")
}

func TestTimeoutIsTheAppLimit(t *testing.T) {
	r := servedLaravelRig(t, "database", jobs)
	r.ends(r.worker("--timeout=301"), 1, "scopes.jobs.app_limit")
	r.run(`foreach (['long' => 3600, 'a' => 15] as $name => $seconds) dispatch(tap(new Job($name), fn ($job) => $job->timeout = $seconds));`)
	r.write("storage/hang a begun", "")
	r.ends(r.worker("--timeout=300"), -1, "raise that")
	r.run(`\Illuminate\Support\Facades\DB::update("UPDATE failed_jobs SET payload = replace(payload, '\"timeout\":15,', '')");`)
	r.retryFailed()
	r.ends(r.worker("--tries=2"), 0) // long before the scope's limit, or the first worker's
	r.want(ledger, "a a:failed long:failed long:failed")
	r.wantCount("jobs", "unknown", 1)
}

func TestJobWithoutATimeoutIsStoppedAtTheAppLimit(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--timeout=1", "--once"} {
		t.Run(flag, func(t *testing.T) {
			r := servedLaravelRig(t, "database", held)
			r.run(`dispatch(tap(new Job('a', 60_000), fn ($job) => $job->timeout = 0));`)
			r.ends(r.worker(flag, "--tries=2"), -1, "is stopped after 1s")
			r.want(ledger, "")
		})
	}
}

func TestWorkerThatCanStopNoJobSaysSo(t *testing.T) {
	r := servedLaravelRig(t, "database", jobs)
	r.run(`dispatch(new Job('a'));`)
	r.ends(r.start("php", "-d", "disable_functions=pcntl_alarm", r.artisan, "queue:work", "--once"), 0, "install pcntl")
	r.want(ledger, "a")
}

// afterOneWait has a job of a class in the queue that has waited once for another of its value.
func afterOneWait(t *testing.T, class string) *laravelRig {
	r := servedLaravelRig(t, "database", `
scopes:
  jobs: {app_limit: 5m, wait: 0s}
  jobs/App\Jobs\`+class+`: {value: name, for: 1h}`)
	r.run(`dispatch(new ` + class + `('a'))->onQueue('other'); dispatch(new ` + class + `('a'));`)
	other, resume := r.pauseAt("a written", "--once", "--queue=other")
	r.ends(r.worker("--once"), 0, "is busy")
	resume()
	r.ends(other, 0)
	return r
}

func TestWaitingForAnotherJobIsNoTry(t *testing.T) {
	r := afterOneWait(t, "Releases")
	r.ends(r.worker("--tries=1"), 0)
	r.want(ledger, "a a a:failed")
	r.retryFailed() // its one try again, and none for the old wait
	r.ends(r.worker("--tries=1"), 0)
	r.want(ledger, "a a a a:failed a:failed")
}

func TestJobThatWaitedAndThrowsHasAllItsTries(t *testing.T) {
	r := afterOneWait(t, "Throws")
	r.ends(r.worker("--tries=2"), 0)
	r.want(ledger, "a a a a:failed a:failed")
}

func TestJobThatWaitedForItsKilledRunHasAllItsTries(t *testing.T) {
	r := servedLaravelRig(t, "database", "scopes: {jobs: {app_limit: 4s, wait: 0s}}")
	r.run(`dispatch(new Throws('a'));`)
	r.killAt("a begun", noTimeout, "--tries=3")
	r.ends(r.worker(noTimeout, "--tries=3"), 0)
	r.want(ledger, "a a a:failed")
}

func TestOnceBeginsNoJobThatTheAppLimitWouldCut(t *testing.T) {
	r := servedLaravelRig(t, "database", jobs)
	r.run(`dispatch(tap(new Job('long'), fn ($job) => $job->timeout = 3600));`)
	r.ends(r.worker("--once"), 0, "raise that")
	r.want(ledger, "long:failed")
}
