package batcher_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/internal/batcher"
	"oncegate/lock"
	"oncegate/lock/memlock"
)

// Calls whose contexts never end are over after the timeout, whether they lead, wait, or
// are part of another's round trip.
func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := batcher.New(&slowStore{Store: memlock.New(), takes: time.Hour}, 2*time.Second)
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

// Calls are used again, and callers leave at any moment: each gets its own answer or none.
func TestCallersGetTheirOwn(t *testing.T) {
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

// Those that one round trip has woken share the next, although one of them is the first to ask.
func TestWhoIsAboutToAskIsWaitedFor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		const callers, writes = 6, 40
		s := &slowStore{Store: memlock.New(), takes: time.Second}
		g := batcher.NewSerial(s, time.Minute)
		var all sync.WaitGroup
		for caller := range callers {
			all.Go(func() {
				for i := range writes {
					if _, err := g.Apply(context.Background(), []lock.Change{beginOf(fmt.Sprint(caller, "-", i))}); err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		if n := len(s.roundTrips); n > writes*3/2 {
			t.Errorf("%d callers' %d writes each took %d round trips", callers, writes, n)
		}
	})
}
