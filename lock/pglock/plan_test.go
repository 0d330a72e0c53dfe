package pglock_test

import (
	"errors"
	"fmt"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

// early is how often a statement runs on the tiny table: the server settles on a plan after five runs.
const early = 8

// onTinyTables runs a test on tables of one running claim, whose statistics stay as they are.
func onTinyTables(t *testing.T, p *testenv.PostgresServer, test func(t *testing.T, s *pglock.Store, database string)) {
	for name, statement := range map[string]string{"never analysed": "", "analysed while tiny": "ANALYZE oncegate_claims"} {
		t.Run(name, func(t *testing.T) {
			database := p.Database(t)
			s := opened(t, pglock.Options{URL: p.URL(database)})
			locktest.MustApply(t, s, locktest.Begin("first"))
			p.Exec(t, database, "ALTER TABLE oncegate_claims SET (autovacuum_enabled = false); "+statement)
			test(t, s, database)
		})
	}
}

// Statements are prepared while the table is tiny, and then it grows. Neither changes nor
// listings of what waits read through it, and settles in batches are HOT.
func TestPlansDoNotTurn(t *testing.T) {
	p := servers.Postgres(t)
	onTinyTables(t, p, func(t *testing.T, s *pglock.Store, database string) {
		for i := range early {
			c := locktest.Begin(fmt.Sprint("early", i))
			locktest.MustApply(t, s, c)
			locktest.MustApply(t, s, locktest.Settle(c))
		}
		locktest.FillCrowd(t, s)
		locktest.ListWaiting(t, s)
		updates, hot, read := counted(t, s, p.URL(database), early+locktest.Crowd+2)
		t.Logf("%d updates, %d of them HOT; %d rows read", updates, hot, read)
		if read > updates+100 || hot < locktest.Crowd*85/100 {
			t.Error("too many rows were read, or too few updates were HOT")
		}
	})
}

// grown is how many done claims growing adds.
const grown = 20_000

// growing does something on a tiny table, and again when that has grown by claims that were opened
// some seconds ago. No more than so many rows, or entries of an index, may be read.
func growing(t *testing.T, most int, do func(*testing.T, *pglock.Store)) {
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
		if _, _, read := counted(t, s, p.URL(database), 0); read > most {
			t.Errorf("%d were read", read)
		}
	})
}

// The sweep asks what is running every few seconds, and not about the whole last minute each time.
func TestLookingForOpenReadsLittle(t *testing.T) {
	growing(t, grown/10, func(t *testing.T, s *pglock.Store) {
		if got := runningKeys(t, s, 9); got != "first" {
			t.Errorf("listed %q", got)
		}
	})
}

func TestPurgeReadsTheTableOnce(t *testing.T) {
	growing(t, 4*grown, func(t *testing.T, s *pglock.Store) { // a step finds its end, and then what has expired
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

// counted closes the store, and returns what the server has counted of its table, once that is
// so many updates.
func counted(t *testing.T, s *pglock.Store, url string, awaited int) (updates, hot, read int) {
	s.Close() // its sessions report what they counted when they end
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
