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

// burst starts n overlapping writes and returns the duration of each in seconds.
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
	runInFakeTime(t, "writes run in parallel only under light load", func(t *testing.T, r *fixture) {
		s := &slowStore{Store: r.store, latency: time.Second}
		g := batcher.New(s, time.Minute)
		for range 100 {
			burst(t, g, 1)
		}
		if took, want := burst(t, g, 5), []int{1, 1, 1, 2, 2}; !slices.Equal(took, want) {
			t.Errorf("under light load, writes took %v round trips, want %v", took, want)
		}
		burst(t, g, 100)
		before := len(s.roundTrips)
		burst(t, g, 5)
		if len(s.roundTrips) != before+2 {
			t.Errorf("under heavy load, five writes used the round trips %q, want two", s.roundTrips[before:])
		}
	})
	runInFakeTime(t, "NewSerial never runs writes in parallel", func(t *testing.T, r *fixture) {
		g := batcher.NewSerial(&slowStore{Store: r.store, latency: time.Second}, time.Minute)
		for range 100 {
			burst(t, g, 1)
		}
		if took, want := burst(t, g, 3), []int{1, 2, 2}; !slices.Equal(took, want) {
			t.Errorf("writes took %v round trips, want %v", took, want)
		}
	})
	runInFakeTime(t, "the timeout applies to parallel writes", func(t *testing.T, r *fixture) {
		s := &slowStore{Store: r.store}
		g := batcher.New(s, 2*time.Second)
		for range 100 {
			burst(t, g, 1)
		}
		s.latency = time.Hour
		var all sync.WaitGroup
		for i := range 3 {
			all.Go(func() {
				start := time.Now()
				if _, err := g.Apply(context.Background(), []lock.Change{beginOf(fmt.Sprint(i))}); err == nil || time.Since(start) != 2*time.Second {
					t.Errorf("Apply returned after %v with %v, want an error after 2s", time.Since(start), err)
				}
			})
		}
		all.Wait()
	})
}
