//go:build integration

package pgstore_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// The conformance suite must pass through PgBouncer in transaction mode.
func TestStoreBehindPgBouncer(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	b := testenv.PgBouncer(t, p, "default_pool_size = 5")
	suite(t, pgstore.Options{URL: b.URL(database), Schema: "once"}, p, database)
}

func TestCallsShareAConnectionIfPgBouncerIsFull(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	o := pgstore.Options{URL: testenv.PgBouncer(t, p, "max_client_conn = 1").URL(database)}
	s := openWithCleanup(t, o)
	testenv.Eventually(t, "PgBouncer has closed the connection of its readiness check", func() bool { return s.Migrate(t.Context()) == nil })
	storetest.FullServer(t, s, openWithCleanup(t, o))
}

// Two stores keep working while PgBouncer restarts. Each call succeeds or returns
// ErrUnavailable, and every event ends up done.
func TestPgBouncerRestart(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	b := testenv.PgBouncer(t, p, "default_pool_size = 5")
	const workers, events = 8, 60
	stores := []*pgstore.Store{openWithCleanup(t, pgstore.Options{URL: b.URL(database)}), openWithCleanup(t, pgstore.Options{URL: b.URL(database)})}
	half := make(chan struct{}, workers)
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			for i := range events {
				if i == events/2 {
					half <- struct{}{}
				}
				c := storetest.Begin(fmt.Sprint(w, "-", i))
				applyWithRetry(t, stores[w%2], c)
				applyWithRetry(t, stores[(w+1)%2], storetest.Settle(c))
			}
		})
	}
	<-half
	b.Stop(t)
	b.Start(t)
	wg.Wait()
	counts, err := stores[0].Count(t.Context(), "shop")
	if err != nil || counts.Claims[lock.ScopeState{Scope: "stripe", State: lock.StateDone}] != workers*events {
		t.Fatalf("counts are %v; %v", counts, err)
	}
}

// applyWithRetry resends a change until it is applied.
func applyWithRetry(t *testing.T, s *pgstore.Store, c lock.Change) {
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		results, err := s.Apply(ctx, []lock.Change{c})
		cancel()
		switch {
		case err == nil && results[0].Applied(c):
			return
		case err == nil:
			t.Errorf("the change was rejected; the record is %v", results[0].Current.State)
			return
		case !errors.Is(err, lock.ErrUnavailable) || time.Since(start) > 30*time.Second:
			t.Errorf("apply: %v", err)
			return
		}
	}
}
