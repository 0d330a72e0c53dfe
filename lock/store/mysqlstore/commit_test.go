//go:build integration

package mysqlstore_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"sync"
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
	server := servers.MariaDB(t)
	proxy := storetest.NewProxy(t, server.Addr)
	url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
	s := openWithCleanup(t, mysqlstore.Options{URL: url})
	one, two := storetest.Begin("one"), storetest.Begin("two")
	storetest.MustApply(t, s, one, two)
	var once sync.Once
	proxy.Watch(func(request []byte) {
		if bytes.HasSuffix(request, []byte("COMMIT")) {
			once.Do(proxy.Silence)
		}
	})

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	batch, failed := []lock.Change{storetest.Settle(one), storetest.Settle(two)}, make(chan error, 1)
	go func() {
		_, err := s.Apply(ctx, batch)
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

	storetest.MustApply(t, s, batch...)
}

// A stalled server keeps the connection of each write that is abandoned. Only a COMMIT outlasts
// its context, so the store must not abandon one INSERT after another.
func TestTransactionsFollowAnAbandonedInsert(t *testing.T) {
	w := newWatched(t)
	done := w.finished("done")
	w.onNext("INSERT", w.proxy.Silence)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := w.store.Apply(ctx, []lock.Change{storetest.Begin("abandoned")}); !errors.Is(err, lock.ErrUnavailable) {
		t.Fatalf("Apply = %v, want ErrUnavailable", err)
	}
	w.store.Reconnect(t.Context())
	w.read(done) // connects

	w.want("START SELECT COMMIT", func() { w.apply(storetest.Begin("done")) }) // writes nothing, so it proves nothing
	w.want("START SELECT INSERT COMMIT", func() { w.apply(storetest.Begin("first")) })
	w.want("INSERT", func() { w.apply(storetest.Begin("second")) })
}

func TestNothingIsAppliedWithoutASemiSynchronousReplica(t *testing.T) {
	t.Parallel()
	server := testenv.MariaDB(t, "--log-bin=binlog", "--server-id=1")
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	running := storetest.Begin("running")
	storetest.MustApply(t, s, running)
	set := "SET GLOBAL rpl_semi_sync_master_"
	if os.Getenv("TESTENV_MYSQLD") != "" {
		exec(t, admin, "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
		set = "SET GLOBAL rpl_semi_sync_source_"
	}
	exec(t, admin, set+"wait_point = AFTER_SYNC", set+"timeout = 4294967295", set+"enabled = ON")

	// Each call has its own store, which has not yet switched to transactions.
	claim, settle := storetest.Begin("new"), storetest.Settle(running)
	for _, c := range []struct {
		name   string
		change lock.Change
	}{
		{"a claim", claim},
		{"the resent claim", claim},
		{"its duplicate", storetest.Begin("new")},
		{"an outcome", settle},
		{"the resent outcome", settle},
	} {
		replica := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database), NoMigrate: true})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		if _, err := replica.Apply(ctx, []lock.Change{c.change}); !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("Apply of %s = %v, want ErrUnavailable", c.name, err)
		}
		cancel()
	}

	exec(t, admin, set+"enabled = OFF")
	storetest.MustApply(t, s, claim, settle)
}
