package batcher_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/batcher"
)

// burst has n callers write one right after the other, and returns how many round trips' time
// each has taken.
func burst(t *testing.T, g lock.Store, n int) []int {
	took := make([]int, n)
	var all sync.WaitGroup
	for i := range took {
		all.Go(func() {
			start, c := time.Now(), beginOf(fmt.Sprint(lock.NewToken()))
			if results, err := g.Apply(context.Background(), []lock.Change{c}); err != nil || !results[0].Applied(c) {
				t.Errorf("not applied: %v", err)
			}
			took[i] = int(time.Since(start) / time.Second)
		})
		synctest.Wait()
	}
	all.Wait()
	return took
}

func TestOvertaking(t *testing.T) {
	bubble(t, "a few overtake while the queue is mostly idle, and none under load", func(t *testing.T, r *rig) {
		s := &slowStore{Store: r.store, takes: time.Second}
		g := batcher.New(s, time.Minute)
		for range 100 {
			burst(t, g, 1)
		}
		if took, want := burst(t, g, 5), []int{1, 1, 1, 2, 2}; !slices.Equal(took, want) {
			t.Errorf("after a calm they took %v round trips, want %v", took, want)
		}
		burst(t, g, 100)
		before := len(s.roundTrips)
		burst(t, g, 5)
		if len(s.roundTrips) != before+2 {
			t.Errorf("after a rush five make the round trips %q, want two", s.roundTrips[before:])
		}
	})
	bubble(t, "none does before a store with one writer", func(t *testing.T, r *rig) {
		g := batcher.NewSerial(&slowStore{Store: r.store, takes: time.Second}, time.Minute)
		for range 100 {
			burst(t, g, 1)
		}
		if took, want := burst(t, g, 3), []int{1, 2, 2}; !slices.Equal(took, want) {
			t.Errorf("they took %v round trips, want %v", took, want)
		}
	})
	bubble(t, "who overtakes is bound by the timeout", func(t *testing.T, r *rig) {
		s := &slowStore{Store: r.store}
		g := batcher.New(s, 2*time.Second)
		for range 100 {
			burst(t, g, 1)
		}
		s.takes = time.Hour
		var all sync.WaitGroup
		for i := range 3 {
			all.Go(func() {
				start := time.Now()
				if _, err := g.Apply(context.Background(), []lock.Change{beginOf(fmt.Sprint(i))}); err == nil || time.Since(start) != 2*time.Second {
					t.Errorf("after %v: %v", time.Since(start), err)
				}
			})
		}
		all.Wait()
	})
}
