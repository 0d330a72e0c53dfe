//go:build integration

package mysqlstore_test

import (
	"bytes"
	"context"
	"errors"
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
	storetest.MustApply(t, s, storetest.Begin("before"))
	var once sync.Once
	proxy.Watch(func(request []byte) {
		if bytes.HasSuffix(request, []byte("COMMIT")) {
			once.Do(proxy.Silence)
		}
	})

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

	storetest.MustApply(t, s, claim)
}
