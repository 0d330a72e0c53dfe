//go:build integration

package mysqlstore_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// A default mysqldump locks every table. If each write that timed out kept its connection, the
// replicas would fill the server and lock the app out. Only MySQL needs the store's help with this.
func TestAbandonedWriteStopsWaitingForALockedTable(t *testing.T) {
	t.Parallel()
	server := servers.MariaDB(t)
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	user := database // a user of its own identifies the store's connections
	exec(t, admin, "CREATE USER "+user+" IDENTIFIED BY 'one'", "GRANT ALL ON "+database+".* TO "+user)
	s := openWithCleanup(t, mysqlstore.Options{URL: strings.Replace(server.URL(database), "once:once@", user+":one@", 1)})
	storetest.MustApply(t, s, storetest.Begin("before"))
	dump := raw(t, server.DSN(database))
	dump.SetMaxOpenConns(1)
	exec(t, dump, "LOCK TABLES oncegate_claims READ")

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := s.Apply(ctx, []lock.Change{storetest.Begin("blocked")}); !errors.Is(err, lock.ErrUnavailable) {
		t.Fatalf("Apply = %v, want ErrUnavailable", err)
	}

	testenv.Eventually(t, "the server closes the abandoned connection", func() bool { return connections(t, admin, user) == nil })
}
