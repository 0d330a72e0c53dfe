//go:build integration

package mysqlstore_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// A COMMIT gets no reply while the server waits for its disk or a replica, or after its host has
// failed. All writes of a process share one round trip, so that wait must end.
func TestBlockedCommitTimesOut(t *testing.T) {
	t.Parallel()
	server := testenv.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	storetest.MustApply(t, s, storetest.Begin("before"))
	admin := raw(t, server.DSN(database))
	admin.SetMaxOpenConns(1) // the backup lock belongs to a session
	exec(t, admin, "BACKUP STAGE START", "BACKUP STAGE BLOCK_COMMIT")

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	claim, failed := storetest.Begin("blocked"), make(chan error, 1)
	go func() {
		_, err := s.Apply(ctx, []lock.Change{claim})
		failed <- err
	}()
	select {
	case err := <-failed:
		if !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("Apply = %v, want ErrUnavailable", err)
		}
	case <-time.After(testenv.WaitLimit):
		t.Errorf("Apply was still waiting after %v", testenv.WaitLimit)
	}

	exec(t, admin, "BACKUP STAGE END")
	storetest.MustApply(t, s, claim)
}
