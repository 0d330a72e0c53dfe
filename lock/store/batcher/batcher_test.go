package batcher_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

// A fixture is an in-memory store for a test that runs in fake time.
type fixture struct{ store lock.Store }

func runInFakeTime(t *testing.T, name string, test func(t *testing.T, f *fixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, &fixture{memstore.New()}) })
	})
}

func item(id string) lock.Item {
	return lock.Item{Key: lock.KeyOf("shop", "stripe", id), Text: id}
}

// A slowStore delays each round trip and records the event keys of each write.
type slowStore struct {
	lock.Store
	latency    time.Duration
	reject     string // writes that contain this event key fail
	mu         sync.Mutex
	roundTrips [][]string
	canceled   int // number of canceled round trips
}

var errRejected = errors.New("rejected by the server")

func (s *slowStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	var texts []string
	for i := range batch {
		texts = append(texts, batch[i].Next.Text)
	}
	s.mu.Lock()
	s.roundTrips = append(s.roundTrips, texts)
	s.mu.Unlock()
	select {
	case <-time.After(s.latency):
	case <-ctx.Done():
		s.mu.Lock()
		s.canceled++
		s.mu.Unlock()
		return nil, ctx.Err()
	}
	if s.reject != "" && slices.Contains(texts, s.reject) {
		return nil, errRejected
	}
	return s.Store.Apply(ctx, batch)
}

func (s *slowStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	time.Sleep(s.latency)
	return s.Store.Read(ctx, keys)
}

// beginOf returns a change that inserts a running record.
func beginOf(id string) lock.Change {
	i := item(id)
	return lock.Change{Next: lock.Record{Key: i.Key, Text: id, State: lock.StateRunning, Attempt: 1, Version: lock.NewVersion(), Lease: time.Minute}}
}

func settleOf(r *lock.Record) lock.Change {
	next := *r
	next.Version, next.State, next.Retain = lock.NewVersion(), lock.StateReleased, time.Hour
	return lock.Change{Expect: r.Version, Next: next}
}

func TestBatcher(t *testing.T) {
	group := func(f *fixture, s *slowStore) lock.Store {
		s.Store = f.store
		return batcher.New(s, 2*time.Second)
	}

	runInFakeTime(t, "the first call is sent immediately and later calls share a round trip", func(t *testing.T, f *fixture) { testIdleStore(t, f, group) })

	runInFakeTime(t, "changes to the same key go in separate round trips", func(t *testing.T, f *fixture) { testKeyOncePerBatch(t, f, group) })

	runInFakeTime(t, "updates go before inserts", func(t *testing.T, f *fixture) { testUpdatesGoFirst(t, f, group) })

	runInFakeTime(t, "writes do not wait for reads", func(t *testing.T, f *fixture) {
		s := &slowStore{latency: time.Second}
		g := group(f, s)
		var all sync.WaitGroup
		for i := range 1000 {
			all.Go(func() { _, _ = g.Read(context.Background(), []lock.Key{item(fmt.Sprint(i)).Key}) })
		}
		synctest.Wait()
		start := time.Now()
		if _, err := g.Apply(context.Background(), []lock.Change{beginOf("evt_1")}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("write took %v, want at most 1s", took)
		}
		all.Wait()
	})

	runInFakeTime(t, "a call that times out is dropped from the queue but does not cancel a round trip", func(t *testing.T, f *fixture) { testCallerTimesOut(t, f, group) })

	runInFakeTime(t, "a rejected change does not fail other calls", func(t *testing.T, f *fixture) {
		s := &slowStore{latency: 10 * time.Millisecond, reject: "evt_3"}
		g := group(f, s)
		var all sync.WaitGroup
		for i := range 10 {
			all.Go(func() {
				id := fmt.Sprint("evt_", i)
				_, err := g.Apply(context.Background(), []lock.Change{beginOf(id)})
				if (id == "evt_3") != (err != nil) {
					t.Errorf("Apply(%s) = %v, want an error for evt_3 only", id, err)
				}
			})
		}
		all.Wait()
	})

	runInFakeTime(t, "a large call is split into several round trips", func(t *testing.T, f *fixture) { testLargeCallIsSplit(t, f, group) })
}

func testIdleStore(t *testing.T, f *fixture, group func(f *fixture, s *slowStore) lock.Store) {
	s := &slowStore{latency: 100 * time.Millisecond}
	g := group(f, s)
	var all sync.WaitGroup
	for i := range 51 {
		all.Go(func() {
			c := beginOf(fmt.Sprint("evt_", i))
			results, err := g.Apply(context.Background(), []lock.Change{c})
			if err != nil {
				t.Errorf("Apply: %v", err)
				return
			}
			if !results[0].Applied(c) {
				t.Errorf("change %d was not applied", i)
			}
		})
		if i == 0 {
			synctest.Wait()
		}
	}
	start := time.Now()
	all.Wait()
	if took := time.Since(start); took > 200*time.Millisecond {
		t.Errorf("the calls took %v, want at most 200ms", took)
	}
	var sizes []int
	for _, batch := range s.roundTrips {
		sizes = append(sizes, len(batch))
	}
	if want := []int{1, 50}; !slices.Equal(sizes, want) {
		t.Errorf("changes in each round trip = %v, want %v", sizes, want)
	}
}

func testKeyOncePerBatch(t *testing.T, f *fixture, group func(f *fixture, s *slowStore) lock.Store) {
	s := &slowStore{latency: 10 * time.Millisecond}
	g := group(f, s)
	var all sync.WaitGroup
	var applied int
	var mu sync.Mutex
	for range 20 {
		all.Go(func() {
			c := beginOf("evt_1")
			results, err := g.Apply(context.Background(), []lock.Change{c})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				t.Error(err)
			} else if results[0].Applied(c) {
				applied++
			}
		})
	}
	all.Wait()
	for _, keys := range s.roundTrips {
		if len(keys) != 1 {
			t.Errorf("round trip contains %v, want one change", keys)
		}
	}
	if applied != 1 {
		t.Errorf("%d begins were applied, want 1", applied)
	}
}

func testUpdatesGoFirst(t *testing.T, f *fixture, group func(f *fixture, s *slowStore) lock.Store) {
	s := &slowStore{latency: 10 * time.Millisecond}
	g := group(f, s)
	mine := beginOf("mine")
	held, err := g.Apply(context.Background(), []lock.Change{mine})
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for i := range 3000 {
		all.Go(func() {
			if _, err := g.Apply(context.Background(), []lock.Change{beginOf(fmt.Sprint("evt_", i))}); err != nil {
				t.Error(err)
			}
		})
	}
	synctest.Wait()
	start := time.Now()
	if _, err := g.Apply(context.Background(), []lock.Change{settleOf(&held[0].Current)}); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > 25*time.Millisecond {
		t.Errorf("settle took %v, want at most 25ms", took)
	}
	all.Wait()
	for _, keys := range s.roundTrips {
		if len(keys) > 256 {
			t.Errorf("round trip has %d changes, want at most 256", len(keys))
		}
	}
}

func testCallerTimesOut(t *testing.T, f *fixture, group func(f *fixture, s *slowStore) lock.Store) {
	s := &slowStore{latency: 900 * time.Millisecond}
	g := group(f, s)
	var all sync.WaitGroup
	apply := func(id string, timeout time.Duration, want error) {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			if _, err := g.Apply(ctx, []lock.Change{beginOf(id)}); !errors.Is(err, want) {
				t.Errorf("Apply(%s) = %v, want %v", id, err, want)
			}
		})
		synctest.Wait()
	}
	apply("first", time.Minute, nil)
	apply("gone", 500*time.Millisecond, context.DeadlineExceeded)
	apply("going", 1500*time.Millisecond, context.DeadlineExceeded)
	apply("stays", time.Minute, nil)
	all.Wait()
	if s.canceled != 0 || !slices.Equal(s.roundTrips[1], []string{"going", "stays"}) {
		t.Errorf("%d round trips were canceled, want 0; round trips: %v", s.canceled, s.roundTrips)
	}
}

func testLargeCallIsSplit(t *testing.T, f *fixture, group func(f *fixture, s *slowStore) lock.Store) {
	const mib = 1 << 20
	for _, c := range []struct{ changes, request, roundTrips int }{{1024, 0, 1}, {1025, 0, 2}, {10_000, 0, 10}, {10, mib, 4}, {3, 5 * mib, 3}} {
		s := &slowStore{latency: 10 * time.Millisecond}
		g := group(f, s)
		batch := make([]lock.Change, c.changes)
		for i := range batch {
			batch[i] = beginOf(fmt.Sprint(c.changes, " evt_", i))
			batch[i].Next.Request = make([]byte, c.request)
		}
		results, err := g.Apply(context.Background(), batch)
		if err != nil || len(results) != len(batch) {
			t.Fatalf("%d results, %v", len(results), err)
		}
		keys := make([]lock.Key, len(batch))
		for i := range results {
			keys[i] = batch[i].Next.Key
			if !results[i].Applied(batch[i]) {
				t.Errorf("change %d of %+v was not applied", i, c)
			}
		}
		if len(s.roundTrips) != c.roundTrips {
			t.Errorf("%+v: got %d round trips", c, len(s.roundTrips))
		}
		records, err := g.Read(context.Background(), keys)
		if err != nil {
			t.Fatalf("%+v: Read: %v", c, err)
		}
		if len(records) != len(keys) {
			t.Fatalf("%+v: read %d records, want %v", c, len(records), len(keys))
		}
		last := len(keys) - 1
		if got, want := records[last].Version, batch[last].Next.Version; got != want {
			t.Errorf("%+v: the last record has version %x, want %x", c, got, want)
		}
	}
}
