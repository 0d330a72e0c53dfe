package queue

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var whole = flag.Bool("whole", false, "run every combination of queue driver, database and kill point")

const (
	// transactional turns on transactions for jobs, with an app_limit that no test reaches.
	transactional = "scopes: {jobs: {app_limit: 5m, wait: 0s, agent: transaction}}"
	// transactionalShort has a short app_limit, so that a killed job is retried soon. Start workers
	// with noTimeout, because a worker's timeout must not exceed app_limit.
	transactionalShort = "scopes: {jobs: {app_limit: 3s, wait: 0s, agent: transaction}}"

	// loadSteps and throughSteps are PHP code. The first defines a middleware that lets a test stop
	// the worker before BEGIN or after COMMIT, and the second adds it to a job.
	loadSteps    = `require 'transaction/steps.php';`
	throughSteps = `->through([new \Illuminate\Queue\Middleware\Steps])`
)

// A database is the kind of database that the app uses.
type database string

const (
	postgres database = "PostgreSQL"
	mariaDB  database = "MariaDB"
	sqlite   database = "SQLite"
)

var (
	databases = []database{postgres, mariaDB, sqlite}
	// transactionDatabases are those on which the agent accepts "agent: transaction".
	transactionDatabases = []database{postgres, mariaDB}
)

// newLaravelFixtureOn is like newLaravelFixture, with a choice of database.
func newLaravelFixtureOn(t *testing.T, kind database, driver string) *laravelFixture {
	f := newLaravelFixture(t, driver)
	var db harness.Database
	switch kind {
	case postgres:
		return f
	case mariaDB:
		db = harness.OnMariaDB(t, servers.MariaDB(t))
	case sqlite:
		db = harness.OnSQLite(f.dir + "/storage/shop.sqlite")
	}
	for name, value := range db.Env() {
		f.env = append(f.env, name+"="+value)
	}
	tables, err := os.ReadFile("testdata/schema.sql")
	check(t, err)
	f.write("schema.sql", string(tables))
	f.run(`require 'transaction/schema.php';`)
	f.db = db.Open(t)
	return f
}

// wipeStore restarts oncegate with an empty store.
func (f *laravelFixture) wipeStore(top string) {
	f.gate.Kill(f.t)
	f.serve(top)
}

// effectsOf returns the lines that jobs wrote to the ledger table and that start with prefix. The
// lines are stripped of the prefix, sorted and joined with spaces.
func (f *laravelFixture) effectsOf(prefix string) string {
	f.t.Helper()
	rows, err := f.db.Query("SELECT line FROM ledger")
	check(f.t, err)
	defer rows.Close()
	var effects []string
	for rows.Next() {
		var line string
		check(f.t, rows.Scan(&line))
		if effect, ok := strings.CutPrefix(line, prefix); ok {
			effects = append(effects, effect)
		}
	}
	check(f.t, rows.Err())
	slices.Sort(effects)
	return strings.Join(effects, " ")
}

// wantNoManualWork checks that no job has failed and no event is held.
func (f *laravelFixture) wantNoManualWork() {
	f.t.Helper()
	f.want("SELECT coalesce(min(exception), '') FROM failed_jobs", "")
	f.wantNothingHeld()
}

// supervise runs workers, one at a time, until one of them finds the queue empty.
func (f *laravelFixture) supervise(flags ...string) {
	f.t.Helper()
	testenv.EventuallyWithin(f.t, limit, "the queue is empty", func() bool { return f.worker(flags...).Wait(f.t, limit) == 0 })
}
