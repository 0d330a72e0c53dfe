package batcher_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

// The batcher's timeout applies even if the context has no deadline. This must be true for
// the call that sends a batch, for the other calls in that batch, and for calls that are
// still queued.
func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := batcher.New(&slowStore{Store: memstore.New(), latency: time.Hour}, 2*time.Second)
		var all sync.WaitGroup
		for i := range 20 {
			all.Go(func() {
				time.Sleep(time.Duration(i) * 300 * time.Millisecond)
				start := time.Now()
				_, err := g.Apply(context.Background(), []lock.Change{beginOf(fmt.Sprint(i % 3))})
				if took := time.Since(start); !errors.Is(err, context.DeadlineExceeded) || took != 2*time.Second {
					t.Errorf("call %d ended after %v: %v", i, took, err)
				}
			})
		}
		all.Wait()
	})
}

// Callers can time out at any moment. A caller must never receive another
// caller's result.
func TestCallersGetTheirOwnResults(t *testing.T) {
	g := batcher.New(&slowStore{Store: memstore.New()}, time.Minute)
	var all sync.WaitGroup
	for caller := range 32 {
		all.Go(func() {
			batch := make([]lock.Change, 1)
			for i := range 120 {
				limit := time.Minute
				if i%3 == 0 {
					limit = time.Duration(4*i) * time.Microsecond
				}
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				batch[0] = beginOf(fmt.Sprint(caller, "-", i))
				results, err := g.Apply(ctx, batch)
				cancel()
				if err != nil && limit == time.Minute || err == nil && !results[0].Applied(batch[0]) {
					t.Errorf("Apply(%s) = %v, %v; want the change applied", batch[0].Next.Text, results, err)
					return
				}
			}
		})
	}
	all.Wait()
}
