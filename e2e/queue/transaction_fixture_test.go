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
	r := newLaravelFixture(t, driver)
	var db harness.Database
	switch kind {
	case postgres:
		return r
	case mariaDB:
		db = harness.OnMariaDB(t, servers.MariaDB(t))
	case sqlite:
		db = harness.OnSQLite(r.dir + "/storage/shop.sqlite")
	}
	for name, value := range db.Env() {
		r.env = append(r.env, name+"="+value)
	}
	tables, err := os.ReadFile("testdata/schema.sql")
	check(t, err)
	r.write("schema.sql", string(tables))
	r.run(`require 'transaction/schema.php';`)
	r.db = db.Open(t)
	return r
}

// wipeStore restarts oncegate with an empty store.
func (r *laravelFixture) wipeStore(top string) {
	r.gate.Kill(r.t)
	r.serve(top)
}

// effectsOf returns the lines that jobs wrote to the ledger table and that start with prefix. The
// lines are stripped of the prefix, sorted and joined with spaces.
func (r *laravelFixture) effectsOf(prefix string) string {
	r.t.Helper()
	rows, err := r.db.Query("SELECT line FROM ledger")
	check(r.t, err)
	defer rows.Close()
	var effects []string
	for rows.Next() {
		var line string
		check(r.t, rows.Scan(&line))
		if effect, ok := strings.CutPrefix(line, prefix); ok {
			effects = append(effects, effect)
		}
	}
	check(r.t, rows.Err())
	slices.Sort(effects)
	return strings.Join(effects, " ")
}

// wantNoManualWork checks that no job has failed and no event is held.
func (r *laravelFixture) wantNoManualWork() {
	r.t.Helper()
	r.want("SELECT coalesce(min(exception), '') FROM failed_jobs", "")
	r.wantNothingHeld()
}

// supervise runs workers, one at a time, until one of them finds the queue empty.
func (r *laravelFixture) supervise(flags ...string) {
	r.t.Helper()
	testenv.EventuallyWithin(r.t, limit, "the queue is empty", func() bool { return r.worker(flags...).Wait(r.t, limit) == 0 })
}
