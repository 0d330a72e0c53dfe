package object_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storetest"
)

// Three processes run duplicated events that lock up to three objects in random order.
// Without faults, every event must run, which rules out deadlock and starvation.
func TestLocksExclude(t *testing.T) {
	for seed := range uint64(12) {
		runInFakeTime(t, fmt.Sprint("seed ", seed), func(t *testing.T, f *fixture) {
			faults, random := float64(seed%3)*0.1, rand.New(rand.NewPCG(seed, 0))
			var gates [3]*replica
			for i := range gates {
				gates[i] = f.replica(storetest.NewFlaky(f.Store.Sibling(), storetest.Seeded(seed+uint64(i), faults)))
			}
			var running sync.Map
			var ran atomic.Int32
			var wg sync.WaitGroup
			const events = 30
			for i := range events {
				req := about(fmt.Sprint(i))
				for _, object := range random.Perm(4)[:1+random.IntN(3)] {
					req.Locks = append(req.Locks, locksOn(fmt.Sprint(object))...)
				}
				for range 2 {
					r := gates[random.IntN(len(gates))]
					wg.Go(func() { ran.Add(f.workAlone(r, req, &running)) })
				}
				time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
			}
			wg.Wait()
			if ran.Load() > events || faults == 0 && ran.Load() < events {
				t.Errorf("%d of %d events ran", ran.Load(), events)
			}
		})
	}
}

// workAlone runs req and checks that no other attempt uses its objects at the same time. It
// returns 1 if the event ran, and 0 otherwise.
func (f *fixture) workAlone(r *replica, req *delivery, running *sync.Map) int32 {
	a, err := f.lockAndStart(r, req)
	if err != nil {
		return 0
	}
	defer a.Settle(done("ok"))
	for _, l := range req.Locks {
		if other, both := running.LoadOrStore(l.Object, req.Items[0].Text); both {
			f.T.Errorf("events %s and %s run at once on object %s", other, req.Items[0].Text, l.Object)
		}
		defer running.Delete(l.Object)
	}
	time.Sleep(20 * time.Millisecond)
	return 1
}

func TestHotObject(t *testing.T) {
	runInFakeTime(t, "at most 64 deliveries queue and only the head polls the store", func(t *testing.T, f *fixture) {
		r, holder := f.replica(), f.startsAfter(0, f.replica(), about("holder", "7"))
		var wg sync.WaitGroup
		var running sync.Map
		for i := range 200 {
			wg.Go(func() { f.workAlone(r, about(fmt.Sprint(i), "7"), &running) })
		}
		time.Sleep(time.Second)
		if reads := f.Count(lock.EventReadRoundTrip); r.InFlight() != 1+64 || reads > 40 {
			t.Errorf("%d are in flight, and have read %d times in a second", r.InFlight(), reads)
		}
		holder.Settle(done("ok"))
		wg.Wait()
		f.noLocksLeft(r)
	})
	runInFakeTime(t, "a busy process does not starve another", func(t *testing.T, f *fixture) {
		busy := f.replica()
		var wg sync.WaitGroup
		var running sync.Map
		for worker := range 2 {
			wg.Go(func() {
				for i := range 100 {
					f.workAlone(busy, about(fmt.Sprint(worker, "-", i), "7"), &running)
				}
			})
		}
		time.Sleep(time.Millisecond)
		if f.workAlone(f.replica(), about("elsewhere", "7"), &running) == 0 {
			t.Error("the other process never acquired the lock")
		}
		wg.Wait()
	})
}

var manyLocks = flag.Int("locks", 500, "number of events in TestManyLocks")

func TestManyLocks(t *testing.T) {
	for _, objects := range []int{1, *manyLocks} {
		runInFakeTime(t, fmt.Sprint("objects: ", objects), func(t *testing.T, f *fixture) {
			const senders = 20
			gates := []*replica{f.replica(), f.replica()}
			var wg sync.WaitGroup
			var running sync.Map
			for sender := range senders {
				wg.Go(func() {
					for i := sender; i < *manyLocks; i += senders {
						if f.workAlone(gates[sender%2], about(fmt.Sprint(i), fmt.Sprint(i%objects)), &running) == 0 {
							t.Errorf("event %d did not acquire its lock", i)
						}
					}
				})
			}
			wg.Wait()
			f.noLocksLeft(gates...)
		})
	}
}
