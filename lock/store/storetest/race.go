package storetest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"oncegate/lock"
)

var raceCases = []testCase{
	{"exactly one concurrent begin wins", func(f *fixture) {
		clients := []*fixture{f, f.another()}
		for round := range 20 {
			text := fmt.Sprint("e", round)
			changes := make([]lock.Change, 16)
			results := make([]lock.Result, len(changes))
			var wg sync.WaitGroup
			for i := range changes {
				changes[i] = begin(text)
				wg.Go(func() { results[i] = trySend(clients[i%2], changes[i]) })
			}
			wg.Wait()
			current := f.read(key(text))
			winners := 0
			for i, r := range results {
				if r.Err != nil {
					f.Fatal(r.Err)
				}
				if r.Applied(changes[i]) {
					winners++
				}
				if r.Current.Version != current.Version {
					f.Fatalf("Apply returned %s, but the store has %s", brief(r.Current), brief(current))
				}
			}
			if winners != 1 {
				f.Fatalf("%d begins were applied, want 1", winners)
			}
		}
	}},
	{"exactly one concurrent begin replaces an expired record", func(f *fixture) {
		clients := []*fixture{f, f.another()}
		f.applied(done(f.applied(begin("e")), "old"))
		f.pass(2 * retain)
		var winners atomic.Int32
		var wg sync.WaitGroup
		for i := range 16 {
			wg.Go(func() {
				c := begin("e")
				r := trySend(clients[i%2], c)
				switch {
				case r.Err != nil:
					f.Error(r.Err)
				case r.Applied(c):
					winners.Add(1)
				case r.Current.State != lock.StateRunning:
					f.Errorf("a losing begin returned %s, want the running record", brief(r.Current))
				}
			})
		}
		wg.Wait()
		if n := winners.Load(); n != 1 {
			f.Fatalf("%d begins were applied, want 1", n)
		}
	}},
	{"no change is lost among many writers", func(f *fixture) {
		clients := []*fixture{f, f.another()}
		f.applied(begin("e"))
		const writers, writes = 8, 10
		var wg sync.WaitGroup
		for i := range writers {
			wg.Go(func() {
				for range writes {
					if err := addDelivery(clients[i%2], key("e")); err != nil {
						f.Error(err)
						return
					}
				}
			})
		}
		wg.Wait()
		if r := f.read(key("e")); r.Deliveries != 1+writers*writes {
			f.Fatalf("only %d of %d writes were saved", r.Deliveries-1, writers*writes)
		}
	}},
	{"batches with the same keys in different orders do not deadlock", func(f *fixture) {
		clients := []*fixture{f, f.another()}
		var wg sync.WaitGroup
		for i := range 8 {
			wg.Go(func() {
				for round := range 10 {
					var batch []lock.Change
					for k := range 20 {
						batch = append(batch, begin(fmt.Sprint(round, "-", k)))
					}
					if i%2 == 1 {
						slices.Reverse(batch)
					}
					results, err := clients[i%2].s.Apply(f.Context(), batch)
					if err != nil {
						f.Error(err)
						return
					}
					for _, r := range results {
						if r.Err != nil || !r.Current.Exists() {
							f.Errorf("result %s, %v", brief(r.Current), r.Err)
						}
					}
				}
			})
		}
		wg.Wait()
	}},
	{"a read sees another client's writes", func(f *fixture) {
		other := f.another()
		r := f.applied(begin("e"))
		for i := range 50 {
			f.same(other.read(r.Key), r)
			r = f.applied(next(r, func(n *lock.Record) { n.Deliveries = i }))
			f, other = other, f
		}
	}},
}

// trySend applies one change; it may be called from any goroutine.
func trySend(f *fixture, c lock.Change) lock.Result {
	results, err := f.s.Apply(f.Context(), []lock.Change{c})
	if err != nil {
		return lock.Result{Err: err}
	}
	return results[0]
}

// addDelivery increments a record's delivery count, and retries after conflicts.
func addDelivery(f *fixture, k lock.Key) error {
	for range 5000 {
		records, err := f.s.Read(f.Context(), []lock.Key{k})
		if err != nil {
			return err
		}
		c := next(records[0], func(n *lock.Record) { n.Deliveries++ })
		r := trySend(f, c)
		if r.Err != nil || r.Applied(c) {
			return r.Err
		}
	}
	return errors.New("5000 writes failed although each expected the version that was just read")
}
