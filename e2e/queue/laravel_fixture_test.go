package queue

import (
	"crypto/rand"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A laravelFixture runs oncegate and the queue workers of the Laravel test app.
type laravelFixture struct {
	*host
	db      *sql.DB
	artisan string // the artisan script that starts workers
}

func phpFile(t *testing.T, name string) string {
	path, err := filepath.Abs("../../php/" + name)
	check(t, err)
	return path
}

func newLaravelFixture(t *testing.T, driver string) *laravelFixture {
	f := &laravelFixture{host: newHost(t), artisan: phpFile(t, "artisan")}
	harness.InstallApp(t, f.dir, "testdata/overlay")
	f.write("vendor/autoload.php", "<?php require_once 'Illuminate/autoload.php';\n")
	// Creating a schema is faster than creating a database.
	server, name := servers.Postgres(t), "app_"+strings.ToLower(rand.Text())
	tables, err := os.ReadFile("testdata/schema.sql")
	check(t, err)
	server.Exec(t, "postgres", "CREATE SCHEMA "+name+"; SET search_path TO "+name+"; "+string(tables))
	url := server.URL("postgres") + "&search_path=" + name
	f.db, err = sql.Open("pgx", url)
	check(t, err)
	t.Cleanup(func() { f.db.Close() })
	f.env = append(f.env, "QUEUE_CONNECTION="+driver, "APP_KEY="+strings.Repeat("k", 32),
		"APP_PREFIX="+name, "DATABASE_URL="+url, "REDIS_URL="+servers.Redis(t).URL)
	return f
}

func needsCurrentLaravel(t *testing.T) {
	if !harness.CurrentLaravel() {
		t.Skip(`Laravel 8 does not have this feature; "make test-laravel" runs this test`)
	}
}

// onEachDriver runs a test with each of Laravel's queue drivers.
func onEachDriver(t *testing.T, top string, test func(*laravelFixture)) {
	t.Parallel()
	for _, driver := range []string{"database", "redis", "sqs"} {
		t.Run(driver, func(t *testing.T) { test(servedLaravelFixture(t, driver, top)) })
	}
}

// onAnyDriver runs a test whose behaviour does not depend on the queue driver. It uses every
// driver only with -whole.
func onAnyDriver(t *testing.T, top string, test func(*laravelFixture)) {
	if *whole {
		onEachDriver(t, top, test)
		return
	}
	test(servedLaravelFixture(t, "redis", top))
}

// servedLaravelFixture calls t.Parallel, creates the app and starts oncegate.
func servedLaravelFixture(t *testing.T, driver, top string) *laravelFixture {
	t.Parallel()
	f := newLaravelFixture(t, driver)
	f.serve(top)
	return f
}

const prelude = `<?php namespace App\Jobs; use App\Ledger; use Illuminate\Support\Facades\{Bus, DB, Event, Mail, Notification, Queue};` + "\n"

// onBoot sets PHP code that the app's service provider runs in every process.
func (f *laravelFixture) onBoot(code string) { f.write("boot.php", prelude+code) }

// run executes PHP code in the app, using the app's own artisan script instead of
// oncegate's.
func (f *laravelFixture) run(code string) {
	f.t.Helper()
	f.write("run.php", prelude+code)
	f.wantExit(f.start("php", "artisan", "run", "run.php"), 0)
}

// worker starts a worker, which ends when no job is left.
func (f *laravelFixture) worker(flags ...string) *testenv.Process {
	return f.start("php", append([]string{f.artisan, "queue:work", "--sleep=0.125"}, flags...)...)
}

func (f *laravelFixture) retryFailed() {
	f.wantExit(f.start("php", "artisan", "queue:retry", "all"), 0)
}

// killAt runs a worker that kills itself with SIGKILL when the test app calls Ledger::step
// with the given name.
func (f *laravelFixture) killAt(step string, flags ...string) {
	f.t.Helper()
	f.write("storage/kill "+step, "")
	f.wantExit(f.worker(flags...), -1)
}

// pauseAt starts a worker and waits until the test app calls Ledger::step with the given
// name. The worker pauses there until resume is called.
func (f *laravelFixture) pauseAt(step string, flags ...string) (worker *testenv.Process, resume func()) {
	f.write("storage/pause "+step, "")
	worker = f.worker(flags...)
	awaitOutput(f.t, worker, "paused at "+step)
	return worker, func() { check(f.t, os.Remove(f.dir+"/storage/pause "+step)) }
}

func (f *laravelFixture) query(statement string) (value string) {
	f.t.Helper()
	check(f.t, f.db.QueryRow(statement).Scan(&value))
	return value
}

func (f *laravelFixture) want(statement, want string) {
	f.t.Helper()
	if got := f.query(statement); got != want {
		f.t.Fatalf("%s:\n got %s\nwant %s", statement, got, want)
	}
}

// ledger is a query for all effects that the jobs have recorded, sorted and separated by
// spaces. "a:failed" means that Laravel called the failed() method of job "a".
const ledger = `SELECT coalesce(string_agg(line, ' ' ORDER BY line COLLATE "C"), '') FROM ledger`
