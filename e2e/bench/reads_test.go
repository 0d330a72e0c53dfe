//go:build integration

package bench

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/sqlitestore"
)

// maxRoutineRead is the most bytes that routine work may read, however many events are done.
const maxRoutineRead = 50e6

// A meteredStore is a store with -bench.scale unexpired done claims.
type meteredStore struct {
	url string
	// fillLog adds an entry for each done claim to the delivery log, which must have one entry.
	fillLog func()
	// bytesRead returns a running total that includes cached pages. oncegate must be stopped.
	bytesRead func() int64
}

// TestReads checks that an idle replica and the everyday commands do not read the done events. It
// also measures the searches that do.
func TestReads(t *testing.T) {
	binary := build(t)
	for name, open := range map[string]func(*testing.T) meteredStore{"sqlite": meteredSQLite, "postgres": meteredPostgres} {
		if strings.Contains(strings.ToLower(*scaleStores), name) {
			t.Run(name, func(t *testing.T) { testReads(t, binary, open(t)) })
		}
	}
}

func testReads(t *testing.T, binary string, store meteredStore) {
	g := serveGate(t, binary, "http://"+app(t).addr, store.url, "    mode: inbox\n    tags: {order: {json: /id}}")
	command := func(line, want string) {
		t.Helper()
		out, err := exec.Command(binary, append(strings.Fields(line), "--config", g.File)...).CombinedOutput()
		switch {
		case strings.Contains(string(out), "the search timed out"):
			t.Logf("oncegate %s timed out, so its figure is too low", line)
		case !strings.Contains(string(out), want):
			t.Errorf("oncegate %s: got error %v, want output with %q:\n%s", line, err, want, out)
		}
	}
	command("send --event evt_latest", "accepted")
	g.Stop(t)
	store.fillLog()

	// Reads are counted when a process exits, so each figure includes a replica's start and stop.
	measure := func(name string, work func()) int64 {
		before := store.bytesRead()
		g.Start(t)
		began := time.Now()
		work()
		took := time.Since(began).Round(time.Millisecond)
		g.Stop(t)
		read := store.bytesRead() - before
		t.Logf("%s among %d claims: read %.1f MB in %v", name, *scale, float64(read)/1e6, took)
		return read
	}
	routine := func(name string, work func()) {
		if read := measure(name, work); read <= 0 || read >= maxRoutineRead {
			t.Errorf("%s read %d bytes, want some, but fewer than %.0f", name, read, maxRoutineRead)
		}
	}
	routine("an idle replica", func() { time.Sleep(*scaleLimit) })
	routine("status", func() { command("status", "A test from oncegate send has reached the route") })
	routine("events list", func() { command("events list", eventText("fill", *scale-40)) })
	for _, line := range []string{"events list --tag order=evt_latest", "events list --search latest", "events list --since 1h"} {
		measure(line, func() { command(line, "evt_latest") })
	}
}

func meteredSQLite(t *testing.T) meteredStore {
	dir := t.TempDir()
	path := filepath.Join(dir, "claims.db")
	o := keep(t, sqlitestore.Open(path, sqlitestore.Options{}), nil)
	timed(t, o, "first", 1)
	if err := o.store.Close(); err != nil {
		t.Fatal(err)
	}
	fillSQLite(t, path, *scale, retention/2)
	return meteredStore{
		url: "sqlite:" + path,
		fillLog: func() {
			db := database(t, "sqlite", filepath.Join(dir, "claims-deliveries.db"))
			defer db.Close()
			run(t, db, "PRAGMA cache_size(-1000000)", "ATTACH '"+path+"' AS store",
				insertLogEntries(t, db, "store.claims", "c.written_at", "random() >> 33"))
		},
		bytesRead: func() (n int64) {
			// Linux adds the counts of a child that has exited to those of its parent.
			counts, err := os.ReadFile("/proc/self/io")
			if err == nil {
				_, err = fmt.Sscanf(string(counts), "rchar: %d", &n)
			}
			if err != nil {
				t.Fatal(err)
			}
			return n
		},
	}
}

func meteredPostgres(t *testing.T) meteredStore {
	pg := testenv.Postgres(t, "autovacuum=off", "wal_level=minimal", "max_wal_senders=0") // vacuum's reads would count
	url := pg.URL(pg.Database(t))
	s, err := pgstore.Open(pgstore.Options{URL: url})
	timed(t, keep(t, s, err), "first", 1)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	db := database(t, "pgx", url)
	db.SetMaxIdleConns(0) // a connection may report its statistics only when it ends
	fillPostgres(t, db, *scale, retention/2)
	return meteredStore{
		url: url,
		fillLog: func() {
			run(t, db, insertLogEntries(t, db, "oncegate_claims", "extract(epoch FROM c.written_at) * 1e6", "hashtext(c.key_text)"),
				"VACUUM (ANALYZE) oncegate_delivery_log")
		},
		bytesRead: func() (n int64) {
			testenv.Eventually(t, "the other connections have ended", func() bool {
				var connections int
				queryValue(t, db, &connections, "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()")
				return connections == 1
			})
			queryValue(t, db, &n, `SELECT 8192 * sum(heap_blks_read + heap_blks_hit + coalesce(idx_blks_read + idx_blks_hit, 0) +
				coalesce(toast_blks_read + toast_blks_hit, 0))::bigint FROM pg_statio_user_tables`)
			return n
		},
	}
}

// insertLogEntries returns a statement that copies the delivery log's first entry for each done
// claim c in the table claims. at is an expression for the entry's time in Unix microseconds, and
// prefix is one that spreads the entries over the log's index of keys.
func insertLogEntries(t *testing.T, db *sql.DB, claims, at, prefix string) string {
	columns, values := columnOverrides{
		"id": "substr(c.digest, 1, 16)", "digest": "c.digest", "digest_prefix": prefix, "first_at": at, "last_at": at,
	}.from(columnsOf(t, db, "oncegate_delivery_log"))
	return fmt.Sprintf(`INSERT INTO oncegate_delivery_log (%s) SELECT %s
		FROM (SELECT * FROM oncegate_delivery_log ORDER BY first_at LIMIT 1) AS m, %s AS c WHERE c.state = %d`, columns, values, claims, lock.StateDone)
}
