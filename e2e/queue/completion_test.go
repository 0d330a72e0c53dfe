package queue

import (
	"os"
	"testing"
)

// holding configures on_unknown: hold with a long app_limit, for tests that do not wait for
// that limit to pass.
const holding = "scopes: {jobs: {app_limit: 5m, wait: 0s, on_unknown: hold}}"

func TestOpenTransactionLosesNoJobs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ driver, scopes, code, want string }{
		"hold":              {"database", holding, `DB::beginTransaction();`, "a:failed b c"},
		"retry":             {"redis", jobs, `DB::beginTransaction(); DB::beginTransaction();`, "a:failed b c"},
		"raw SQL":           {"database", holding, `DB::unprepared("BEGIN");`, "a:failed b c"},
		"second connection": {"database", holding, `DB::connection("second")->beginTransaction();`, "a b c"},
		"exception":         {"database", holding, `DB::beginTransaction(); throw new \Exception;`, "a b c"},
		"listener":          {"database", holding, `app("queue")->after(fn ($e) => $e->job === $this->job ? DB::beginTransaction() : null);`, "a b c"},
	} {
		t.Run(name, func(t *testing.T) {
			f := servedLaravelFixture(t, c.driver, c.scopes)
			f.run(`Queue::bulk([new Runs('a', 'if ($this->attempts() === 1) {` + c.code + `}'), new Job('b'), new Job('c')]);`)
			f.wantExit(f.worker("--tries=3"), 0)
			f.want(ledger, c.want)
		})
	}
}

func TestJobInListenersTransactionIsDoneAfterCommit(t *testing.T) {
	f := servedLaravelFixture(t, "database", held)
	f.onBoot(`
		Queue::before(fn ($event) => $event->job->attempts() === 1 ? DB::beginTransaction() : null);
		Queue::after(fn ($event) => $event->job->resolveName() === Enrol::class ? DB::rollBack() : DB::commit());`)
	f.run(`Queue::bulk([new Job('killed'), new Job('committed'), new Enrol('rolled-back')]);`)
	f.killAt("killed pushed", noTimeout)
	f.wantExit(f.worker(noTimeout), 0)
	f.want(ledger, "committed killed:failed rolled-back:failed")
	f.wantCount("jobs", "fresh", 1)
}

func TestJobIsHeldIfDeferredWorkIsLost(t *testing.T) {
	needsCurrentLaravel(t)
	f := servedLaravelFixture(t, "database", held)
	f.run(`foreach (['a', 'b'] as $name) dispatch(new Runs($name, "defer(fn () => Ledger::write('$name:deferred'))"));`)
	f.killAt("a pushed", noTimeout)
	f.wantExit(f.worker(noTimeout), 0)
	f.want(ledger, "a a:failed b b:deferred")
	f.wantCount("jobs", "fresh", 1)
}

func TestJobIsHeldIfAfterResponseWorkIsLost(t *testing.T) {
	f := servedLaravelFixture(t, "database", held)
	f.run(`foreach (['a', 'b'] as $name) dispatch(new Runs($name, "dispatch(new Job('$name:after'))->afterResponse()"));`)
	f.killAt("a pushed", noTimeout)
	f.wantExit(f.worker(noTimeout), 0)
	f.want(ledger, "a a:failed b b:after")
	f.wantCount("jobs", "fresh", 1)
}

func TestChainOnFailoverConnectionRunsOnce(t *testing.T) {
	needsCurrentLaravel(t)
	f := servedLaravelFixture(t, "database", holding)
	f.run(`Bus::chain([new Job('a'), new Job('b'), new Job('c')])->onConnection('failover')->dispatch();`)
	f.killAt("a pushed")
	f.wantExit(f.worker(), 0)
	f.want(ledger, "a b c")
}

func TestSkippedJobPassesOnItsContext(t *testing.T) {
	needsCurrentLaravel(t)
	t.Parallel()
	for name, c := range map[string]struct{ code, want string }{
		"added":     {`Context::add("shown", "x"); Context::addHidden("hidden", "y")`, "a b context=xy"},
		"removed":   {`Context::forget("shown")`, "a b context="},
		"too large": {`Context::add("shown", str_repeat("x", 100000))`, "a a:failed"},
	} {
		t.Run(name, func(t *testing.T) {
			f := servedLaravelFixture(t, "database", held)
			f.run(`context(['shown' => 'old']); Bus::chain([new Runs('a', '` + c.code + `'), new ReadsContext('b')])->dispatch();`)
			f.killAt("a settled", noTimeout)
			f.wantExit(f.worker(noTimeout), 0)
			f.want(ledger, c.want)
		})
	}
}

// Laravel's documentation suggests rolling back open transactions between jobs. A job that returns
// early from its transaction then runs once.
func TestJobThatLeavesATransactionOpenIsNotRepeated(t *testing.T) {
	t.Parallel()
	const withAgent = "scopes: {jobs: {app_limit: 5m, on_unknown: retry, agent: "
	for _, db := range databases {
		for _, c := range []struct{ name, scopes, afterWrite string }{
			{"alone", "", "a"},
			{"wrapper", jobs, "a a:failed"},
			{"track", withAgent + "track}}", "a a:failed"},
			{"transaction", withAgent + "transaction}}", "a:failed"}, // each try is rolled back
		} {
			if !*whole && db != postgres && c.name != "wrapper" {
				continue
			}
			if db == sqlite && c.name == "transaction" {
				continue // see TestTransactionWorkerTakesNoJobOnSQLite
			}
			t.Run(string(db)+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				f := newLaravelFixtureOn(t, db, "redis")
				if c.scopes == "" {
					f.artisan = "artisan"
				} else {
					f.serve(c.scopes)
				}
				f.checkOpenTransactions(c.afterWrite)
			})
		}
	}
}

func (f *laravelFixture) checkOpenTransactions(afterWrite string) {
	job := func(code string) string { return `new LeavesTransactionOpen('a', '` + code + `')` }
	f.runCases(`
		Event::listen('looping', fn () => DB::rollBack(0));
		Event::listen(\Illuminate\Mail\Events\MessageSent::class, function () { file_put_contents('mail.log', 'x', FILE_APPEND); });`,
		map[string]jobCase{
			"mail":           {job(`app("mailer")->raw("text", fn ($m) => $m->to("a@shop.example"))`), "a"},
			"row lock":       {job(`DB::table("ledger")->lockForUpdate()->first()`), "a"},
			"no rows":        {job(`DB::table("ledger")->where("line", "")->delete()`), "a"},
			"release":        {job(`$this->attempts() < 2 && $this->release()`), "a a"},
			"write":          {job(`Ledger::write("b")`), afterWrite},
			"write with PDO": {job(`DB::getPdo()->exec("DELETE FROM ledger")`), afterWrite},
		})
	if mail, err := os.ReadFile(f.dir + "/mail.log"); len(mail) != 1 {
		f.t.Errorf("%d messages were sent (error: %v)", len(mail), err)
	}
}
