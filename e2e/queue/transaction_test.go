package queue

import (
	"cmp"
	"database/sql"
	"maps"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// Jobs that use Laravel's queue features must have the same effects in a transaction as without
// oncegate, apart from the exceptions below. With -whole, the test also kills the workers.
func TestTransactionQueueFeaturesMatchTheAppAlone(t *testing.T) {
	t.Parallel()
	healthy := runQueueFeatures(t, "", "").effects()
	delete(healthy, "failing on exception/a") // the job throws, so its write is rolled back
	scopesByKill := map[string]string{"": transactional}
	if *whole {
		scopesByKill["before effect"], scopesByKill["before delete"] = transactionalShort, transactionalShort
	}
	for kill, scopes := range scopesByKill {
		t.Run("kill "+cmp.Or(kill, "never"), func(t *testing.T) {
			t.Parallel()
			f := runQueueFeatures(t, scopes, kill)
			got, want, wantHeld := f.effects(), maps.Clone(healthy), map[string]int{}
			if kill != "" {
				// The "release" job writes a line and releases itself until its third delivery. Kills also
				// use up deliveries, so require only that it wrote at least one line.
				got["release/a"], want["release/a"] = min(got["release/a"], 1), 1
			}
			if kill == "before effect" {
				// Two jobs are killed while they send a notification. That is an external effect, so they are
				// held instead of retried.
				want["notification/notification"]--
				want["notification/shipped"]--
				wantHeld["notification"] = 2
			} else {
				f.wantNothingHeld()
			}
			if !maps.Equal(got, want) {
				t.Errorf("the effects differ:\n got %v\nwant %v", got, want)
			}
			if held := f.heldFeatures(); !maps.Equal(held, wantHeld) {
				t.Errorf("these features are held: %v; want %v", held, wantHeld)
			}
		})
	}
}

func TestTransactionJobOutcomes(t *testing.T) {
	f := servedLaravelFixture(t, "redis", "scopes: {jobs: {app_limit: 5m, agent: transaction, unknown_exceptions: RangeException}}")
	const sendMail = `app("mailer")->raw("", fn ($m) => $m->to("a@shop.example"));`
	cases := map[string]jobCase{
		"exception":          {`new Throws('a')`, "a:failed"},
		"throttled":          {`new Throttled('a')`, "a:failed"},
		"third try":          {`new Runs('a', 'Ledger::write("b"); throw_if($this->attempts() < 3)')`, "a b"},
		"no fourth try":      {`new Runs('a', 'throw_if($this->attempts() < 4)')`, "a:failed"},
		"release":            {`new Releases('a')`, "a a a"},
		"endless release":    {`new Runs('a', '$this->release()')`, "a a a a:failed"},
		"release after mail": {`new Runs('a', '` + sendMail + `if ($this->attempts() < 2) $this->release()')`, "a a"},
		"throw after mail":   {`new Runs('a', 'Ledger::write("b");` + sendMail + `throw_if($this->attempts() < 2)')`, "a:failed b"},
		"unknown exception":  {`new Runs('a', 'throw_if($this->attempts() < 2, new \RangeException)')`, "a:failed"},
		"fail":               {`new Fails('a')`, "a a:failed"},
		"open transaction":   {`new Runs('a', 'Ledger::write("b"); if ($this->attempts() < 2) DB::beginTransaction()')`, "a b"},
		"failed commit":      {`new FirstCommitFails('a')`, "a"},
		"middleware throws":  {`(new Job('a'))->through([new ThrowsAfterwards])`, "a:failed"},
		"middleware catches": {`(new Throws('a'))->through([new Swallows])`, "a"},
		"middleware drops":   {`(new Job('a'))->through([new Drops])->chain([new Job('b')])`, "b"},
		"after response":     {`new Runs('a', 'dispatch(new Job("b"))->afterResponse(); throw_if($this->attempts() < 2)')`, "a b"},
	}
	f.runCases("", cases)
	if held := f.heldFeatures(); len(held) != 2 || held["throw after mail"] != 1 || held["unknown exception"] != 1 {
		t.Errorf("these jobs are held: %v", held)
	}

	key := "jobs:" + f.query(`SELECT uuid FROM failed_jobs WHERE payload LIKE '%"feature":"exception"%'`)
	testenv.EventuallyWithin(t, limit, "the event shows its exception", func() bool {
		show := f.operate("events", "show", key)
		f.wantExit(show, 0)
		return strings.Contains(string(show.Output().Bytes()), "DomainException at ")
	})
}

func TestTransactionJobIsNotLostInAKill(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ driver, job, step, want string }{
		"after delete()":          {"redis", `new Runs('a', '$this->delete()')`, "a begun", "a"},
		"after fail()":            {"database", `new Runs('a', '$this->fail(); DB::beforeExecuting(fn ($sql) => Ledger::step(strtok($sql, " ")))')`, "delete", "a a:failed"},
		"unique until processing": {"sqs", `new UniqueUntilProcessing('a')`, "a written", "a"},
		"without overlapping":     {"database", `(new Job('a'))->through([new \Illuminate\Queue\Middleware\WithoutOverlapping('key', 1, 2)])`, "a written", "a"},
		"lock that never expires": {"database", `(new Job('a'))->through([new \Illuminate\Queue\Middleware\WithoutOverlapping('key', null)])`, "a written", "a:failed"},
		"deferred work":           {"database", `new Runs('a', 'function_exists("defer") ? defer(fn () => dispatch_sync(new Job("b"))) : dispatch(new Job("b"))->afterResponse()')`, "b begun", "a b"},
		"deleted its model":       {"database", `(new DeletesPayment(\App\Models\Payment::create()))` + throughSteps, "after COMMIT", "deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			f := servedLaravelFixture(t, c.driver, transactionalShort)
			f.onBoot(loadSteps)
			f.run("dispatch(" + c.job + ");")
			f.killAt(c.step, noTimeout, "--tries=1")
			f.supervise(noTimeout, "--tries=1")
			f.want(ledger, c.want)
			f.want("SELECT count(*) FROM failed_jobs", strconv.Itoa(strings.Count(c.want, ":failed")))
		})
	}
}

func TestTransactionWorkerTakesNoJobOnSQLite(t *testing.T) {
	t.Parallel()
	f := newLaravelFixtureOn(t, sqlite, "database")
	f.serve(transactional)
	f.run(`dispatch(new Runs('a', 'Ledger::write("b")'));`)
	refusing := f.worker("--tries=1")
	awaitOutput(t, refusing, "not safe on SQLite")
	if attempts := f.query("SELECT attempts FROM jobs"); attempts != "0" {
		t.Fatalf("the job has used %s attempts, want 0", attempts)
	}
	f.wantExit(refusing, 1)

	f.wipeStore(tracked)
	f.wantOneRun(f.worker("--tries=1"))
}

func TestTransactionTimeoutRollsBackAndUsesATry(t *testing.T) {
	f := servedLaravelFixture(t, "database", transactional)
	f.run(`dispatch(new Runs('a', 'Ledger::write("b"); DB::beginTransaction()'));`)
	for _, want := range []string{"", "a:failed"} {
		worker, _ := f.pauseAt("a written", "--tries=2")
		worker.Signal(t, syscall.SIGALRM)
		f.wantExit(worker, -1)
		f.want(ledger, want)
	}
	f.want("SELECT count(*) FROM failed_jobs", "1")
	f.wantCount("jobs", "failed", 2)
}

func TestTransactionJobThatAlwaysCrashesFails(t *testing.T) {
	f := servedLaravelFixture(t, "database", transactional)
	f.run(`dispatch(new Runs('a', 'Ledger::write("b"); is_file("fixed") || exit(3)'));`)
	for range 11 {
		f.wantExit(f.worker("--tries=1"), 3)
	}
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a:failed")

	f.retryFailed()
	f.wantExit(f.worker("--tries=1"), 3)
	f.write("fixed", "")
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a a:failed b")
}

func TestTransactionMarkersExpire(t *testing.T) {
	const scopes = `scopes: {jobs: {app_limit: 5m, agent: transaction}, 'jobs/App\Jobs\Enrol': {unique_by: name, unique_for: 1s}}`
	f := servedLaravelFixture(t, "database", scopes)
	for range 2 {
		time.Sleep(2 * time.Second) // longer than unique_for
		f.run(`dispatch(new Enrol('a')); dispatch(new Job('b'));`)
		f.wantExit(f.worker(), 0)
	}
	f.want(ledger, "a a b b")

	f.run(`DB::table('oncegate_markers')->where('scope', 'jobs')->limit(1)->update(['updated_at' => 1]); dispatch(new Job('c'));`)
	killer(f.gate.Process)(t) // after a restart, the first job deletes the expired markers
	f.wantExit(f.worker(), 0)
	f.want("SELECT count(*) FROM oncegate_markers WHERE scope = 'jobs'", "2")
}

func TestTransactionJobWaitsForAMissingTable(t *testing.T) {
	f := servedLaravelFixture(t, "database", transactional)
	// A type with the table's name makes CREATE TABLE fail.
	f.run(`DB::statement('CREATE DOMAIN oncegate_markers AS int'); dispatch(new Job('a'));`)
	worker := f.worker("--tries=1")
	awaitOutput(t, worker, "the table oncegate_markers is missing and could not be created")
	f.want(ledger, "")
	check(t, os.Chmod(f.dir+"/claims.sock", 0o666))
	f.wantExit(f.doctor(), 0, "oncegate_markers does not exist yet")

	f.run(`DB::statement('DROP DOMAIN oncegate_markers');`)
	f.wantExit(worker, 0)
	f.want(ledger, "a")
	f.wantExit(f.doctor(), 0, "workers can use the table")
}

func TestTransactionSettingAppliesToTheNextJob(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.run(`dispatch(new Job('a')); dispatch(new Job('b'));`)
	worker, resume := f.pauseAt("a pushed")
	f.wipeStore(transactional)
	resume()
	// Transactions were turned on after the worker started, so it normally exits and asks for a
	// restart. However, a worker that got no response from oncegate at startup has prepared for
	// transactions anyway, and keeps running. Accept both cases.
	if worker.Wait(t, limit) != 0 {
		awaitOutput(t, worker, "start the worker again")
	}
	f.wantExit(f.worker("--tries=1"), 0)
	f.want(ledger, "a b")
	f.want("SELECT count(*) FROM oncegate_markers WHERE state = 'done'", "1")
}

// A job that gives way must keep its only try and its worker, whatever it does with the error.
func TestTransactionJobGivesWayAndRunsLater(t *testing.T) {
	t.Parallel()
	const lock = `DB::transaction(fn () => DB::table("ledger")->where("line", "row")->lockForUpdate()->first())`
	for _, db := range transactionDatabases {
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			f := newLaravelFixtureOn(t, db, "database")
			f.serve(transactional)
			f.run(`Ledger::write('row');
				dispatch(new Runs('a', 'Ledger::write("b");` + lock + `'));
				dispatch(new Runs('c', 'Ledger::write("d"); rescue(fn () => ` + lock + `, fn () => $this->fail(), false)'));
				dispatch((new Runs('e', 'Ledger::write("f");` + lock + `'))->through([new Swallows]));`)
			page, err := f.db.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
			check(t, err)
			_, err = page.Exec("UPDATE ledger SET line = 'page'")
			check(t, err)
			worker := f.worker("--tries=1")
			testenv.EventuallyWithin(t, limit, "each job has given way", func() bool { return f.query("SELECT count(*) FROM jobs WHERE attempts < 2") == "0" })
			check(t, page.Commit())
			f.wantExit(worker, 0, "waiting for a lock")
			if got, want := f.effectsOf(""), "a b c d e f page"; got != want {
				t.Errorf("the effects are %q, want %q", got, want)
			}
			f.wantNoManualWork()
		})
	}
}

// Laravel runs the callbacks of defer() unless it sees an exception, and it sees none if a job gives way.
func TestTransactionJobThatGivesWayRunsItsDeferredWorkOnce(t *testing.T) {
	needsCurrentLaravel(t)
	f := servedLaravelFixture(t, "database", transactional)
	const lock = `DB::table("ledger")->where("line", "row")->lockForUpdate()->first()`
	f.run(`Ledger::write('row');
		dispatch(new Runs('a', 'Ledger::write("b"); defer(fn () => Ledger::write("deferred"));` + lock + `'));`)
	page, err := f.db.Begin()
	check(t, err)
	_, err = page.Exec("UPDATE ledger SET line = 'page'")
	check(t, err)
	worker := f.worker("--tries=1")
	awaitOutput(t, worker, "waiting for a lock")
	check(t, page.Commit())
	f.wantExit(worker, 0)
	f.want(ledger, "a b deferred page")
}
