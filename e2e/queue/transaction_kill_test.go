package queue

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// databaseOnlyJobs maps each kind of job in transaction/matrix.php that has no external effect to
// the lines that one run writes to the ledger table.
var databaseOnlyJobs = map[string]string{
	"plain": "a b", "own-transaction": "a b c", "nested": "a b bare", "chain": "a b c", "batch": "a then",
}

// killAtEveryPoint runs many copies of each kind of job, and kills the worker at a different
// point in each copy (see transaction/matrix.php). It does not retry the killed jobs. The result
// maps the prefix of each copy's ledger lines, such as "plain 7/", to the copy's kind.
func (f *laravelFixture) killAtEveryPoint(kinds ...string) map[string]string {
	f.onBoot(loadSteps + `require 'transaction/matrix.php';`)
	f.env = append(f.env, "KINDS="+strings.Join(kinds, ","))
	worker := f.worker(noTimeout, "--tries=1")
	f.env = append(f.env, "KINDS=")

	// Wait for one kill at a time, because all of them together can take longer than a wait's limit.
	killed := map[string]string{}
	for _, kind := range kinds {
		awaitOutput(f.t, worker, kind+" has ")
		points, err := strconv.Atoi(string(regexp.MustCompile(kind + ` has (\d+)`).FindSubmatch(worker.Output().Bytes())[1]))
		check(f.t, err)
		for point := 1; point <= points; point++ {
			awaitOutput(f.t, worker, fmt.Sprintf("killed %s %d\n", kind, point))
			killed[fmt.Sprintf("%s %d/", kind, point)] = kind
		}
	}
	f.wantExit(worker, 0)
	f.t.Logf("killed %d jobs", len(killed))
	return killed
}

func TestTransactionJobKilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	short := map[string][]string{
		"PostgreSQL/store kept": {"own-transaction", "batch"},
		"MariaDB/store wiped":   {"plain", "chain"},
		"MariaDB/store kept":    {"nested"},
	}
	for _, db := range transactionDatabases {
		for _, store := range []string{"kept", "wiped"} {
			name := fmt.Sprintf("%s/store %s", db, store)
			kinds := short[name]
			if *whole {
				kinds = slices.Sorted(maps.Keys(databaseOnlyJobs))
			}
			if kinds == nil {
				continue
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				f := newLaravelFixtureOn(t, db, "database")
				f.serve(transactionalShort)
				killed := f.killAtEveryPoint(kinds...)
				if store == "wiped" {
					f.wipeStore(transactionalShort)
				}
				f.supervise(noTimeout, "--tries=1")
				for prefix, kind := range killed {
					if got, want := f.effectsOf(prefix), databaseOnlyJobs[kind]; got != want {
						t.Errorf("%s has the effects %q, want %q", prefix, got, want)
					}
				}
				f.want("SELECT count(*) FROM job_batches WHERE pending_jobs <> 0", "0")
				f.wantNoManualWork()
			})
		}
	}
}

// Without oncegate, killing a worker leaves some jobs half done or makes them take effect twice.
// This is the control for TestTransactionJobKilledAtEveryPoint.
func TestTransactionKillsDamageJobsWithoutOncegate(t *testing.T) {
	t.Parallel()
	for tries, damage := range map[string]string{"--tries=1": "a:failed b", "--tries=2": "a a b b"} {
		f := newLaravelFixture(t, "database")
		f.artisan = "artisan"
		killed := slices.Collect(maps.Keys(f.killAtEveryPoint("plain")))
		f.supervise(tries)
		if !slices.ContainsFunc(killed, func(prefix string) bool { return f.effectsOf(prefix) == damage }) {
			t.Errorf("with %s, no job has the effects %q", tries, damage)
		}
	}
}

// onDatabases runs a test on the database short, or on all with -whole.
func onDatabases(t *testing.T, all []database, short database, test func(*testing.T, database)) {
	t.Parallel()
	for _, db := range all {
		if *whole || db == short {
			t.Run(string(db), func(t *testing.T) {
				t.Parallel()
				test(t, db)
			})
		}
	}
}

func TestTransactionJobSendsMailOnceOrIsHeld(t *testing.T) {
	onDatabases(t, transactionDatabases, postgres, func(t *testing.T, db database) {
		f := newLaravelFixtureOn(t, db, "database")
		f.serve(transactionalShort)
		killed := f.killAtEveryPoint("mail")
		f.supervise(noTimeout, "--tries=1")
		mail, err := os.ReadFile(f.dir + "/mail.log")
		check(t, err)
		held := 0
		for prefix := range killed {
			// Expect one message even from a held job. The agent marks a job as partial just before it
			// sends mail, and this test never kills the worker between those two steps.
			if n := strings.Count(string(mail), prefix); n != 1 {
				t.Errorf("%s sent %d messages", prefix, n)
			}
			if effects := f.effectsOf(prefix); strings.Contains(effects, "a:failed") {
				held++
			} else if effects != "a b" {
				t.Errorf("%s has the effects %q and is not held", prefix, effects)
			}
		}
		f.want("SELECT count(*) FROM failed_jobs WHERE exception LIKE 'Oncegate_Worker_Held%'", strconv.Itoa(held))

		key := "jobs:" + f.query("SELECT min(uuid) FROM failed_jobs")
		f.wantExit(f.operate("events", "show", key), 0, "mail message")
		f.wantExit(f.operate("events", "retry", key, "--reason", "checked", "--yes"), 0)
		f.retryFailed()
		f.supervise(noTimeout, "--tries=1")
		f.want("SELECT count(*) FROM failed_jobs", strconv.Itoa(held-1))
	})
}

// A worker is suspended until a second worker has retried its job, and then resumes.
func TestTransactionJobThatWakesLateTakesEffectOnce(t *testing.T) {
	onDatabases(t, transactionDatabases, postgres, func(t *testing.T, db database) {
		for _, step := range []string{"before BEGIN", "a begun", "a written", "after COMMIT"} {
			t.Run(step, func(t *testing.T) {
				t.Parallel()
				f := newLaravelFixtureOn(t, db, "redis")
				f.serve(transactionalShort)
				f.onBoot(loadSteps)
				f.run(`dispatch(new Runs('a', 'Ledger::write("b")'))` + throughSteps + `;`)
				frozen, unblock := f.pauseAt(step, noTimeout, "--tries=1")
				frozen.Pause(t)
				unblock()
				second := f.worker(noTimeout, "--tries=1")
				f.wantExit(second, 0)
				frozen.Resume(t)
				f.wantOneRun(frozen)
			})
		}
	})
}

// markerLocked is what a worker logs if another attempt's transaction is open.
const markerLocked = "is locked by another transaction"

// wantOneRun waits for the workers to exit, and checks that the job took effect once.
func (f *laravelFixture) wantOneRun(workers ...*testenv.Process) {
	f.t.Helper()
	for _, worker := range workers {
		worker.Wait(f.t, limit)
	}
	if got := f.effectsOf(""); got != "a b" {
		f.t.Errorf("the effects are %q, want one run", got)
	}
	f.wantNoManualWork()
}

// The store is wiped while one worker runs a job, so a second worker also gets a claim for it.
// Only the marker keeps the job from taking effect twice.
func TestTransactionJobInTwoWorkersTakesEffectOnce(t *testing.T) {
	onDatabases(t, transactionDatabases, mariaDB, func(t *testing.T, db database) {
		f := newLaravelFixtureOn(t, db, "redis")
		f.serve(transactional)
		f.run(`dispatch(new Runs('a', 'DB::transaction(fn () => Ledger::write("b"))'));`)
		first, resume := f.pauseAt("a written", noTimeout, "--tries=1")
		f.wipeStore(transactionalShort)
		second := f.worker(noTimeout, "--tries=1")
		awaitOutput(t, second, markerLocked)
		resume()
		f.wantOneRun(first, second)
	})
}

// A webhook records a payment and queues an enrolment, while oncegate, PHP-FPM and the worker
// are killed at random. The app has no transaction of its own.
func TestTransactionFromWebhookToEnrolment(t *testing.T) {
	onDatabases(t, transactionDatabases, postgres, func(t *testing.T, db database) {
		f := newLaravelFixtureOn(t, db, "database")
		fpm := f.serveWebhookInTransaction()
		// Random kills may miss the open transactions, so also kill one webhook and one job just after
		// a database write.
		for _, step := range []string{"evt_000001 paid", "evt_000002-enrolment written"} {
			f.write("storage/kill "+step, "")
		}
		f.env = append(f.env, "KEEP_WORKING=1")
		worker := f.worker(noTimeout, "--tries=1")
		events := killWhileSending(f, []func(*testing.T){killer(f.gate.Process), killer(fpm), killer(worker)})
		worker.Kill(t)
		f.env = append(f.env, "KEEP_WORKING=0")
		f.supervise(noTimeout, "--tries=1")
		for i := range events {
			if got := f.effectsOf(harness.NewEvent(i).ID + "-"); got != "enrolment payment" {
				t.Errorf("event %d has the effects %q", i, got)
			}
		}
		f.wantNoManualWork()
	})
}

// serveWebhookInTransaction starts PHP-FPM with the agent, and oncegate. It returns PHP-FPM.
func (f *laravelFixture) serveWebhookInTransaction() *testenv.Process {
	f.write("routes/webhooks.php", prelude+`app('router')->post('stripe/webhook', function () {
		$id = request()->json('id');
		Ledger::write("$id-payment");
		Ledger::step("$id paid");
		usleep(25_000);
		dispatch(new Enrol("$id-enrolment", 50));
		usleep(25_000);
	});`)
	f.write("key", strings.Repeat("k", 32))
	check(f.t, os.CopyFS(f.dir+"/share", os.DirFS(phpFile(f.t, "")))) // where PHP's user can read it
	pool := f.pool()
	pool.INI = []string{"auto_prepend_file=" + f.dir + "/share/agent.php", "oncegate.key_file=" + f.dir + "/key"}
	fpm := testenv.PHPFPM(f.t, pool)
	f.gate = binary.Serve(f.t, harness.Config{
		Upstream: "fcgi+unix:" + fpm.Socket + "?root=" + f.dir + "/public", Env: f.env,
		Routes: harness.StripeRoute + "    app_limit: 10s\n    agent: transaction\n    lock: {key: {json: /data/object/id}}\n",
		Top:    "lease: 3s\nagent_key_file: " + f.dir + "/key\n" + transactionalShort,
	})
	// If oncegate is killed just after its first claim and no table exists yet, that event is held.
	testenv.EventuallyWithin(f.t, limit, "the marker table exists", func() bool {
		var id string
		return f.db.QueryRow("SELECT id FROM oncegate_markers").Scan(&id) == nil
	})
	return fpm.Process
}
