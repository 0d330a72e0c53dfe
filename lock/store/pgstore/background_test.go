//go:build integration

package pgstore_test

import (
	"fmt"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// A large backlog of expired records must be purged despite a statement timeout.
func TestBackground(t *testing.T) {
	p := testenv.Postgres(t, "statement_timeout=10s")
	database := p.Database(t)
	storetest.Background(t, storetest.BackgroundPlace{
		N:    2000,
		Open: func(t testing.TB) storetest.Store { return open(t, pgstore.Options{URL: p.URL(database)}) },
		Expire: func(t testing.TB, n int) {
			p.Exec(t, database, fmt.Sprintf(`SET statement_timeout = 0;
				INSERT INTO oncegate_claims
				SELECT namespace, scope, sha256(i::text::bytea), version, role, state, format, key_text, cause,
					tags, record, response_body, request,
					lease_until, runs_until, due_at, now() - interval '1 s', first_seen, last_seen, written_at
				FROM oncegate_claims, generate_series(1, %d) i;
				ANALYZE oncegate_claims`, n))
		},
		Stored: func(t testing.TB) int { return stored(t, p.URL(database), "oncegate_claims") },
	})
}
