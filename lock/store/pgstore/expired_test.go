//go:build integration

package pgstore_test

import (
	"fmt"
	"sync"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

func TestOneOfTwoReplicasReplacesAnExpiredClaimThatWasNotPurged(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	o := pgstore.Options{URL: p.URL(database)}
	replicas := [2]*pgstore.Store{openWithCleanup(t, o), openWithCleanup(t, o)}
	const events = 40
	for i := range events {
		begun := storetest.Begin(fmt.Sprint(i))
		storetest.MustApply(t, replicas[i%2], begun)
		storetest.MustApply(t, replicas[i%2], storetest.Settle(begun))
	}
	p.Exec(t, database, "UPDATE oncegate_claims SET expires_at = now() - interval '1 s'")

	for i := range events {
		var changes [2]lock.Change
		var results [2]lock.Result
		var wg sync.WaitGroup
		for r, s := range replicas {
			changes[r] = storetest.Begin(fmt.Sprint(i))
			wg.Go(func() {
				applied, err := s.Apply(t.Context(), changes[r:r+1])
				if err != nil {
					t.Error(err)
					return
				}
				results[r] = applied[0]
			})
		}
		wg.Wait()
		if first, second := results[0].Applied(changes[0]), results[1].Applied(changes[1]); first == second {
			t.Fatalf("event %d: the replicas' claims were applied: %t and %t, want exactly one", i, first, second)
		}
		if results[0].Current.Version != results[1].Current.Version {
			t.Fatalf("event %d: the loser got a %v record, want the winner's claim", i, [2]lock.State{results[0].Current.State, results[1].Current.State})
		}
	}
}
