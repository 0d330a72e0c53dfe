//go:build integration

package pgstore_test

import (
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

var crowd = flag.Int("plan.rows", storetest.Crowd, "number of done claims in the tests of query plans")

// addCrowd returns a statement that adds many copies of a done claim.
func addCrowd() string {
	return fmt.Sprintf(`INSERT INTO oncegate_claims
		SELECT namespace, scope, decode(repeat(md5(i::text), 2), 'hex'), version, role, state, format, key_text, cause,
			tags, record, response_body, request,
			lease_until, runs_until, due_at, expires_at, first_seen, last_seen, written_at
		FROM (SELECT * FROM oncegate_claims WHERE state = 2 LIMIT 1) done, generate_series(1, %d) i;`, *crowd)
}

// Routine calls must not scan the done claims, even on connections that first ran them while
// the table was tiny.
func TestRoutineCallsUseIndexes(t *testing.T) {
	p := servers.Postgres(t)
	for name, statement := range map[string]string{"never analyzed": "", "analyzed": "ANALYZE oncegate_claims"} {
		t.Run(name, func(t *testing.T) {
			database := p.Database(t)
			s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
			storetest.FillRoutine(t, s)
			p.Exec(t, database, "ALTER TABLE oncegate_claims SET (autovacuum_enabled = false); "+statement)
			const early = 8 // after five runs, PostgreSQL may cache the plan of a prepared statement
			for range early {
				storetest.Routine(t, s)
			}
			p.Exec(t, database, addCrowd()+statement)
			storetest.Routine(t, s)

			read := rowsRead(t, s, p.URL(database))
			t.Logf("read %d rows and index entries with %d done claims", read, *crowd)
			if read >= *crowd/2 {
				t.Error("a call scanned the done claims")
			}
		})
	}
}

// The server's plan for an empty table reads every row, and only another ANALYZE would replace it.
func TestPreparedStatementsArePlannedAgainAsTheTableGrows(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
	deliver(t, s, "first")
	p.Exec(t, database, "ALTER TABLE oncegate_claims SET (autovacuum_enabled = false); ANALYZE oncegate_claims")
	for i := range 8 {
		deliver(t, s, fmt.Sprint(i))
	}
	filler := session(t, p.URL(database))
	filled := make(chan error, 1)
	go func() {
		_, err := filler.Exec(t.Context(), addCrowd())
		filled <- errors.Join(err, filler.Close(t.Context()))
	}()
	for len(filled) == 0 { // keep the connection open, without reading the table
		if _, err := s.Purge(t.Context(), "shop", 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(pgstore.PlanLifetime / 10)
	}
	if err := <-filled; err != nil {
		t.Fatal(err)
	}
	time.Sleep(pgstore.PlanLifetime)
	deliver(t, s, "last")
	if read := rowsRead(t, s, p.URL(database)); read >= *crowd/2 {
		t.Errorf("read %d rows and index entries with %d done claims, want no scan", read, *crowd)
	}
}

// rowsRead closes the store and returns how many rows and index entries have been read from
// the claims table.
func rowsRead(t *testing.T, s *pgstore.Store, url string) (read int) {
	s.Close() // sessions flush their statistics when they end
	c := session(t, url)
	testenv.Eventually(t, "the sessions have ended and reported", func() bool {
		var sessions int
		err := errors.Join(
			c.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()").Scan(&sessions),
			c.QueryRow(t.Context(), `SELECT seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid)::int8
				FROM pg_stat_user_tables t WHERE relname = 'oncegate_claims'`).Scan(&read))
		if err != nil {
			t.Fatal(err)
		}
		return sessions == 1 && read > 0
	})
	return read
}
