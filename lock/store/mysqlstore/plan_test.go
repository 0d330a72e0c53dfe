//go:build integration

package mysqlstore_test

import (
	"fmt"
	"testing"

	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// Routine calls must not scan the done claims.
func TestRoutineCallsUseIndexes(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s, admin := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}), raw(t, server.DSN(database))
	storetest.FillRoutine(t, s)
	exec(t, admin, fmt.Sprintf(`INSERT INTO oncegate_claims
		SELECT namespace, scope, unhex(sha2(seq, 256)), first_seen, last_seen, written_at, lease_until, runs_until,
			expires_at, due_at, role, state, format, version, cause, key_text, tags, record, response_body, request
		FROM (SELECT * FROM oncegate_claims WHERE state = 2 LIMIT 1) done, seq_1_to_%d`, storetest.Crowd))
	exec(t, admin, "SET GLOBAL userstat = 1", "FLUSH TABLE_STATISTICS")
	storetest.Routine(t, s)

	var read int
	err := admin.QueryRow(`SELECT rows_read FROM information_schema.table_statistics
		WHERE table_schema = database() AND table_name = 'oncegate_claims'`).Scan(&read)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("read %d rows with %d done claims", read, storetest.Crowd)
	if read >= storetest.Crowd/2 {
		t.Error("a call scanned the done claims")
	}
}
