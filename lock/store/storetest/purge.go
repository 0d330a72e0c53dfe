package storetest

import (
	"fmt"
	"sync"

	"oncegate/lock"
)

var purgeCases = []testCase{
	{"a purge deletes only expired records", func(f *fixture) {
		for _, k := range expiringKinds {
			k.make(f, "old-"+k.name)
		}
		other := begin("old-done")
		other.Next.Namespace = "elsewhere"
		elsewhere := f.applied(done(f.applied(other), "x"))
		keep := []lock.Record{
			f.applied(begin("old-running")),
			f.applied(unknown(f.applied(begin("old-unknown")))),
		}
		forever := done(f.applied(begin("old-forever")), "x")
		forever.Next.Retain = 0
		keep = append(keep, f.applied(forever))
		f.pass(2 * retain)
		for _, k := range expiringKinds {
			keep = append(keep, k.make(f, "young-"+k.name))
		}
		if n := f.purge("suite", 100); n > len(expiringKinds) {
			f.Errorf("%d records were removed, want %d", n, len(expiringKinds))
		}
		for _, r := range keep {
			if got := f.read(r.Key); got.Version != r.Version {
				f.Errorf("%s is gone", r.Text)
			}
		}
		if n := f.purge("elsewhere", 100); n > 1 {
			f.Errorf("%d records were removed from the other namespace", n)
		}
		f.same(f.read(elsewhere.Key), lock.Record{})
		if n := f.f.Stored(f.TB); n != len(keep) {
			f.Errorf("%d records are stored, want %d", n, len(keep))
		}
	}},
	{"a purge respects its limit", func(f *fixture) {
		for i := range 25 {
			f.applied(done(f.applied(begin(fmt.Sprint("old", i))), "x"))
		}
		f.pass(2 * retain)
		for i := range 25 {
			f.applied(begin(fmt.Sprint("young", i)))
		}
		for before := f.f.Stored(f.TB); ; {
			step, err := f.s.Purge(f.Context(), "suite", 10)
			if err != nil {
				f.Fatalf("purge: %v", err)
			}
			after := f.f.Stored(f.TB)
			deleted := before - after
			if deleted > 10 {
				f.Fatalf("Purge deleted %d records, want at most 10", deleted)
			}
			if step.Removed != deleted {
				f.Fatalf("Purge reported %d records, but deleted %d", step.Removed, deleted)
			}
			before = after
			if !step.More {
				break
			}
		}
		if n := f.f.Stored(f.TB); n != 25 {
			f.Errorf("%d records are stored", n)
		}
		f.counts(map[lock.ScopeState]int{{Scope: "orders", State: lock.StateRunning}: 25})
	}},
	{"concurrent purges do not delete new claims on expired keys", func(f *fixture) {
		const n = 60
		for i := range n {
			f.applied(done(f.applied(begin(fmt.Sprint("e", i))), "x"))
		}
		f.pass(2 * retain)
		clients := []*fixture{f, f.another()}
		begun := make([]lock.Result, n)
		changes := make([]lock.Change, n)
		var wg sync.WaitGroup
		for i := range 2 {
			wg.Go(func() {
				for {
					step, err := clients[i].s.Purge(f.Context(), "suite", 5)
					if err != nil {
						f.Errorf("purge: %v", err)
					}
					if err != nil || !step.More {
						return
					}
				}
			})
			wg.Go(func() {
				for k := i; k < n; k += 2 {
					changes[k] = begin(fmt.Sprint("e", k))
					begun[k] = trySend(clients[i], changes[k])
				}
			})
		}
		wg.Wait()
		for k, r := range begun {
			if r.Err != nil || !r.Applied(changes[k]) {
				f.Fatalf("begin during a purge was not applied: %s, %v", brief(r.Current), r.Err)
			}
			if f.read(changes[k].Next.Key).Version != changes[k].Next.Version {
				f.Fatal("a purge deleted a new claim")
			}
		}
	}},
}

// purge deletes all expired records and returns their number.
func (f *fixture) purge(namespace string, step int) (sum int) {
	f.Helper()
	for more := true; more; {
		purged, err := f.s.Purge(f.Context(), namespace, step)
		if err != nil {
			f.Fatalf("purge: %v", err)
		}
		sum, more = sum+purged.Removed, purged.More
	}
	return sum
}
