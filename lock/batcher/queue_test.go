package batcher_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/batcher"
	"oncegate/lock/memlock"
)

// The batcher's timeout applies even if the context has no deadline. This must be true for
// the call that sends a batch, for the other calls in that batch, and for calls that are
// still queued.
func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := batcher.New(&slowStore{Store: memlock.New(), latency: time.Hour}, 2*time.Second)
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

// Call structs are reused and callers can time out at any moment. A caller must never
// receive another caller's result.
func TestCallersGetTheirOwnResults(t *testing.T) {
	g := batcher.New(&slowStore{Store: memlock.New()}, time.Minute)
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
					t.Errorf("%s: %v, %v", batch[0].Next.Text, results, err)
					return
				}
			}
		})
	}
	all.Wait()
}

// Under heavy load, the first call of a batch waits briefly for more calls to join. Under
// light load, it goes to the store immediately.
func TestLeaderWaitsOnlyUnderLoad(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const times = 200
	for callers, waits := range map[int]bool{6: false, 24: true} {
		synctest.Test(t, func(t *testing.T) {
			s := &slowStore{Store: memlock.New(), latency: time.Second}
			g := batcher.NewSerial(s, time.Minute)
			for i := range times {
				var all sync.WaitGroup
				for caller := range callers {
					all.Go(func() {
						if _, err := g.Apply(context.Background(), []lock.Change{beginOf(fmt.Sprint(caller, "-", i))}); err != nil {
							t.Error(err)
						}
					})
				}
				all.Wait()
			}
			alone := len(slices.DeleteFunc(s.roundTrips, func(keys []string) bool { return len(keys) > 1 }))
			if waited := alone < times/2; waited != waits {
				t.Errorf("with %d callers and %d rounds, %d round trips had a single call", callers, times, alone)
			}
		})
	}
}
