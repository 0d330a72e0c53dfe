//go:build integration

package mysqlstore_test

import (
	"fmt"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// A large backlog of expired records must be purged despite a statement timeout.
func TestBackground(t *testing.T) {
	server := testenv.MariaDB(t, "--max-statement-time=10")
	database := server.Database(t)
	dsn, url := server.DSN(database), server.URL(database)
	storetest.Background(t, storetest.BackgroundPlace{
		N:    2000,
		Open: func(t testing.TB) storetest.Store { return open(t, mysqlstore.Options{URL: url}) },
		Expire: func(t testing.TB, n int) {
			exec(t, raw(t, dsn), fmt.Sprintf(`SET STATEMENT max_statement_time = 0 FOR INSERT INTO oncegate_claims
				SELECT namespace, scope, unhex(sha2(seq, 256)), first_seen, last_seen, written_at, lease_until, runs_until,
					expires_at - 1000000000000, due_at, role, state, format, version,
					cause, key_text, tags, record, response_body, request
				FROM oncegate_claims, seq_1_to_%d`, n))
		},
		Stored: func(t testing.TB) int { return stored(t, raw(t, dsn)) },
	})
}
