//go:build integration

package mysqllock_test

import (
	"testing"

	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
)

func TestWaitingIsIndexed(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s, admin := openWithCleanup(t, mysqllock.Options{URL: server.URL(database)}), raw(t, server.DSN(database))
	exec(t, admin, "SET GLOBAL userstat = 1")
	locktest.FillCrowd(t, s)
	locktest.ListWaiting(t, s)
	if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
		t.Fatal(err)
	}
	var read int
	err := admin.QueryRow(`SELECT rows_read FROM information_schema.table_statistics
		WHERE table_schema = database() AND table_name = 'oncegate_claims'`).Scan(&read)
	if err != nil || read > 2*locktest.Crowd+100 { // each settle may read its row twice
		t.Errorf("read %d rows, which suggests a table scan (error: %v)", read, err)
	}
}
