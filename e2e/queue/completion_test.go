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
			r := servedLaravelFixture(t, c.driver, c.scopes)
			r.run(`Queue::bulk([new Runs('a', 'if ($this->attempts() === 1) {` + c.code + `}'), new Job('b'), new Job('c')]);`)
			r.wantExit(r.worker("--tries=3"), 0)
			r.want(ledger, c.want)
		})
	}
}

func TestJobInListenersTransactionIsDoneAfterCommit(t *testing.T) {
	r := servedLaravelFixture(t, "database", held)
	r.onBoot(`
		Queue::before(fn ($event) => $event->job->attempts() === 1 ? DB::beginTransaction() : null);
		Queue::after(fn ($event) => $event->job->resolveName() === Enrol::class ? DB::rollBack() : DB::commit());`)
	r.run(`Queue::bulk([new Job('killed'), new Job('committed'), new Enrol('rolled-back')]);`)
	r.killAt("killed pushed", noTimeout)
	r.wantExit(r.worker(noTimeout), 0)
	r.want(ledger, "committed killed:failed rolled-back:failed")
	r.wantCount("jobs", "fresh", 1)
}

func TestJobIsHeldIfDeferredWorkIsLost(t *testing.T) {
	needsCurrentLaravel(t)
	r := servedLaravelFixture(t, "database", held)
	r.run(`foreach (['a', 'b'] as $name) dispatch(new Runs($name, "defer(fn () => Ledger::write('$name:deferred'))"));`)
	r.killAt("a pushed", noTimeout)
	r.wantExit(r.worker(noTimeout), 0)
	r.want(ledger, "a a:failed b b:deferred")
	r.wantCount("jobs", "fresh", 1)
}

func TestJobIsHeldIfAfterResponseWorkIsLost(t *testing.T) {
	r := servedLaravelFixture(t, "database", held)
	r.run(`foreach (['a', 'b'] as $name) dispatch(new Runs($name, "dispatch(new Job('$name:after'))->afterResponse()"));`)
	r.killAt("a pushed", noTimeout)
	r.wantExit(r.worker(noTimeout), 0)
	r.want(ledger, "a a:failed b b:after")
	r.wantCount("jobs", "fresh", 1)
}

func TestChainOnFailoverConnectionRunsOnce(t *testing.T) {
	needsCurrentLaravel(t)
	r := servedLaravelFixture(t, "database", holding)
	r.run(`Bus::chain([new Job('a'), new Job('b'), new Job('c')])->onConnection('failover')->dispatch();`)
	r.killAt("a pushed")
	r.wantExit(r.worker(), 0)
	r.want(ledger, "a b c")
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
			r := servedLaravelFixture(t, "database", held)
			r.run(`context(['shown' => 'old']); Bus::chain([new Runs('a', '` + c.code + `'), new ReadsContext('b')])->dispatch();`)
			r.killAt("a settled", noTimeout)
			r.wantExit(r.worker(noTimeout), 0)
			r.want(ledger, c.want)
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
				r := newLaravelFixtureOn(t, db, "redis")
				if c.scopes == "" {
					r.artisan = "artisan"
				} else {
					r.serve(c.scopes)
				}
				r.checkOpenTransactions(c.afterWrite)
			})
		}
	}
}

func (r *laravelFixture) checkOpenTransactions(afterWrite string) {
	job := func(code string) string { return `new LeavesTransactionOpen('a', '` + code + `')` }
	r.runCases(`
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
	if mail, err := os.ReadFile(r.dir + "/mail.log"); len(mail) != 1 {
		r.t.Errorf("%d messages were sent (error: %v)", len(mail), err)
	}
}
