//go:build integration

package pgstore_test

import (
	"errors"
	"fmt"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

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
			p.Exec(t, database, fmt.Sprintf(`INSERT INTO oncegate_claims
				SELECT namespace, scope, sha256(i::text::bytea), version, role, state, format, key_text, cause,
					tags, record, response_body, request,
					lease_until, runs_until, due_at, expires_at, first_seen, last_seen, written_at
				FROM (SELECT * FROM oncegate_claims WHERE state = 2 LIMIT 1) done, generate_series(1, %d) i;`, storetest.Crowd)+statement)
			storetest.Routine(t, s)

			read := rowsRead(t, s, p.URL(database))
			t.Logf("read %d rows and index entries with %d done claims", read, storetest.Crowd)
			if read >= storetest.Crowd/2 {
				t.Error("a call scanned the done claims")
			}
		})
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
