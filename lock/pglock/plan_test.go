//go:build integration

package pglock_test

import (
	"errors"
	"fmt"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

// early is how many times the tests run a statement while the table is still tiny. It must
// exceed five, after which PostgreSQL may cache the statement's plan.
const early = 8

// onTinyTables runs test on tables that contain one running claim and have autovacuum
// disabled.
func onTinyTables(t *testing.T, p *testenv.PostgresServer, test func(t *testing.T, s *pglock.Store, database string)) {
	for name, statement := range map[string]string{"never analysed": "", "analysed while tiny": "ANALYZE oncegate_claims"} {
		t.Run(name, func(t *testing.T) {
			database := p.Database(t)
			s := openWithCleanup(t, pglock.Options{URL: p.URL(database)})
			locktest.MustApply(t, s, locktest.Begin("first"))
			p.Exec(t, database, "ALTER TABLE oncegate_claims SET (autovacuum_enabled = false); "+statement)
			test(t, s, database)
		})
	}
}

// Statements that were prepared on a tiny table must not scan it after it has grown. Batched
// settles must be heap-only tuple (HOT) updates, which write no index entries.
func TestPlansStayEfficientAsTableGrows(t *testing.T) {
	p := servers.Postgres(t)
	onTinyTables(t, p, func(t *testing.T, s *pglock.Store, database string) {
		for i := range early {
			c := locktest.Begin(fmt.Sprint("early", i))
			locktest.MustApply(t, s, c)
			locktest.MustApply(t, s, locktest.Settle(c))
		}
		locktest.FillCrowd(t, s)
		locktest.ListWaiting(t, s)
		updates, hot, read := tableStats(t, s, p.URL(database), early+locktest.Crowd+2)
		t.Logf("%d updates, %d of them HOT; %d rows read", updates, hot, read)
		if read > updates+100 || hot < locktest.Crowd*85/100 {
			t.Error("too many rows were read, or too few updates were HOT")
		}
	})
}

// grown is the number of done claims that beforeAndAfterGrowth adds.
const grown = 20_000

// beforeAndAfterGrowth calls do on a tiny table, adds many recent claims, and calls do
// again. It fails if more than limit rows or index entries were read.
func beforeAndAfterGrowth(t *testing.T, limit int, do func(*testing.T, *pglock.Store)) {
	p := servers.Postgres(t)
	onTinyTables(t, p, func(t *testing.T, s *pglock.Store, database string) {
		for range early {
			do(t, s)
		}
		p.Exec(t, database, fmt.Sprintf(`INSERT INTO oncegate_claims
			SELECT first_seen, last_seen, written_at, opened_at - interval '6 s' - i * interval '1 microsecond', lease_until, runs_until,
				now() + interval '1 d', due_at, role, 2, mark, waiting, namespace, scope, sha256(i::text::bytea), version, reason, key_text
			FROM oncegate_claims, generate_series(1, %d) i`, grown))
		do(t, s)
		if _, _, read := tableStats(t, s, p.URL(database), 0); read > limit {
			t.Errorf("read %d rows, which is over the limit", read)
		}
	})
}

// The background search for expired leases lists running claims every few seconds. A listing
// must not reread all claims that were created in the last minute.
func TestListRunningReadsFewRows(t *testing.T) {
	beforeAndAfterGrowth(t, grown/10, func(t *testing.T, s *pglock.Store) {
		if got := runningKeys(t, s, 9); got != "first" {
			t.Errorf("listed %q", got)
		}
	})
}

func TestPurgeReadsTheTableOnce(t *testing.T) {
	beforeAndAfterGrowth(t, 4*grown, func(t *testing.T, s *pglock.Store) { // each step reads its range twice: to find the end, and to delete
		s.PurgeNow()
		for more := true; more; {
			p, err := s.Purge(t.Context(), "shop", 100)
			more = p.More
			if err != nil || p.Removed != 0 {
				t.Fatalf("%+v, %v", p, err)
			}
		}
	})
}

// tableStats closes the store and returns PostgreSQL's statistics for the claims table. It
// first waits until the reported number of updates reaches the value of awaited.
func tableStats(t *testing.T, s *pglock.Store, url string, awaited int) (updates, hot, read int) {
	s.Close() // sessions flush their statistics when they end
	c := session(t, url)
	testenv.Eventually(t, "the sessions have ended and reported", func() bool {
		var sessions int
		err := errors.Join(
			c.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()").Scan(&sessions),
			c.QueryRow(t.Context(), `SELECT n_tup_upd, n_tup_hot_upd,
					seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid)::int8
				FROM pg_stat_user_tables t WHERE relname = 'oncegate_claims'`).Scan(&updates, &hot, &read))
		if err != nil {
			t.Fatal(err)
		}
		return sessions == 1 && updates >= awaited && read > 0
	})
	return updates, hot, read
}
