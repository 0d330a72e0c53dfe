//go:build integration

package mysqlstore_test

import (
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// No suite runs Vitess. These tests check on MariaDB that the store sends what Vitess needs.

func TestSelectLimitFitsASignedInteger(t *testing.T) {
	server := servers.MariaDB(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t))})
	if err := s.Pool().QueryRowContext(t.Context(), "SELECT @@sql_select_limit").Scan(new(int64)); err != nil {
		t.Error(err)
	}
}

func TestReadAsksNotToBeConsolidated(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	claim := storetest.Begin("event")
	storetest.MustApply(t, s, claim)
	// While the table is locked, the read stays in the server's list of statements.
	admin := raw(t, server.DSN(database))
	admin.SetMaxOpenConns(1) // the lock belongs to a session
	exec(t, admin, "LOCK TABLES oncegate_claims WRITE")
	read := make(chan error, 1)
	go func() {
		_, err := s.Read(t.Context(), []lock.Key{claim.Next.Key})
		read <- err
	}()
	var statement string
	testenv.Eventually(t, "the read waits for the table", func() bool {
		return admin.QueryRowContext(t.Context(), `SELECT left(info, 50) FROM information_schema.processlist
			WHERE db = database() AND state LIKE 'Waiting for table%'`).Scan(&statement) == nil
	})
	exec(t, admin, "UNLOCK TABLES")
	if err := <-read; err != nil {
		t.Error(err)
	}
	if want := "SELECT /*vt+ CONSOLIDATOR=disabled */"; !strings.HasPrefix(statement, want) {
		t.Errorf("the read begins with %q, want %q", statement, want)
	}
}
