package object_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock/object"
	"oncegate/lock/store/storetest"
)

// pageAfter requests the lock on object 7 for a non-webhook request, and checks that
// AwaitPage returns after about the duration want.
func (f *fixture) pageAfter(want time.Duration, r *replica) (end func()) {
	f.T.Helper()
	began := time.Now()
	end = r.AwaitPage(f.T.Context(), "shop", "thanks", locksOn("7"))
	if took := time.Since(began); (took - want).Abs() > 100*time.Millisecond {
		f.T.Errorf("the page continued after %v, want %v", took, want)
	}
	return end
}

// rejectedAfter checks that a delivery gives up on its object locks after about want.
func (f *fixture) rejectedAfter(want time.Duration, r *replica, req *delivery) {
	f.T.Helper()
	began := time.Now()
	a, err := f.lockAndStart(r, req)
	if err == nil {
		a.Settle(done("ok"))
	}
	if took := time.Since(began); !errors.Is(err, object.ErrLocked) || (took-want).Abs() > 100*time.Millisecond {
		f.T.Errorf("got error %v after %v, want a rejection after %v", err, took, want)
	}
}

func TestPageLock(t *testing.T) {
	runInFakeTime(t, "pages and deliveries wait for each other", func(_ *testing.T, f *fixture) {
		one, other := f.replica(), f.replica()
		time.AfterFunc(time.Second, f.pageAfter(0, one))
		a := f.startsAfter(time.Second, other, about("a", "7"))
		f.pageAfter(lockWait, one)()
		time.AfterFunc(time.Second, func() { a.Settle(done("ok")) })
		f.pageAfter(time.Second, one)()
		f.noLocksLeft(one, other)
	})
	runInFakeTime(t, "a page's lock expires after MaxPageLock", func(_ *testing.T, f *fixture) {
		f.pageAfter(0, f.replica())
		time.Sleep(object.MaxPageLock - time.Second)
		f.startsAfter(time.Second, f.replica(), about("a", "7"))
	})
	runInFakeTime(t, "deliveries behind a page all run, one at a time", func(t *testing.T, f *fixture) {
		gates := []*replica{f.replica(), f.replica()}
		time.AfterFunc(lockWait+10*time.Millisecond, f.pageAfter(0, gates[0]))
		var wg sync.WaitGroup
		var running sync.Map
		var ran atomic.Int32
		for i := range 10 {
			wg.Go(func() { ran.Add(f.workAlone(gates[i%2], about(fmt.Sprint(i), "7"), &running)) })
		}
		wg.Wait()
		if ran.Load() != 10 {
			t.Errorf("%d of 10 ran", ran.Load())
		}
	})
	runInFakeTime(t, "pages skip locking while the store is slow", func(t *testing.T, f *fixture) {
		r, fail := f.replicaWithFault()
		fail(storetest.Before)
		f.pageAfter(2*time.Second, r)()
		fail(storetest.NoFault)
		time.Sleep(time.Second)
		before := f.roundTrips()
		f.pageAfter(0, r)()
		if f.roundTrips() != before {
			t.Error("the next page called the store")
		}
		time.Sleep(5 * time.Second)
		f.pageAfter(0, r)
		f.startsAfter(lockWait, r, about("a", "7"))
	})
}

// aboutOrderAnd returns a request that locks order 7 and one object of the given kind. Locks
// are acquired alphabetically by kind.
func aboutOrderAnd(id, kind string) *delivery {
	req := about(id, "7", "8")
	req.Locks[1].Kind = kind
	return req
}

func aboutOnly(id, kind string) *delivery {
	req := aboutOrderAnd(id, kind)
	req.Locks = req.Locks[1:]
	return req
}

func TestPageWithSeveralLocks(t *testing.T) {
	runInFakeTime(t, "time behind a page does not shorten the wait for the next lock", func(_ *testing.T, f *fixture) {
		r := f.replica()
		f.pageAfter(0, r)
		other := f.startsAfter(0, f.replica(), aboutOnly("other", "user"))
		time.AfterFunc(lockWait+time.Second, func() { other.Settle(done("ok")) })
		f.startsAfter(lockWait+time.Second, r, aboutOrderAnd("a", "user"))
	})
	runInFakeTime(t, "pages on several locks cost only one wait", func(t *testing.T, f *fixture) {
		r, objects := f.replica(), []string{"1", "2", "3", "4"}
		r.AwaitPage(t.Context(), "shop", "thanks", locksOn(objects...))
		f.startsAfter(lockWait, r, about("a", objects...))
	})
	for name, queued := range map[string]bool{"": false, ", also in a queue": true} {
		runInFakeTime(t, "a delivery that a page blocks indirectly is not rejected"+name, func(t *testing.T, f *fixture) {
			r, requests := f.replica(), []*delivery{aboutOrderAnd("a", "customer"), aboutOnly("b", "customer")}
			f.pageAfter(0, r)
			if queued {
				requests = append([]*delivery{about("head", "7")}, requests...)
			}
			var wg sync.WaitGroup
			var running sync.Map
			for _, req := range requests {
				wg.Go(func() {
					if f.workAlone(r, req, &running) == 0 {
						t.Errorf("%s was rejected", req.Items[0].Text)
					}
				})
				time.Sleep(time.Millisecond)
			}
			wg.Wait()
		})
	}
}

func TestPageWithDifferentWaits(t *testing.T) {
	runInFakeTime(t, "a delivery gets a second wait if its lock's holder is queued behind a page", func(t *testing.T, f *fixture) {
		r, a, b := f.replica(), aboutOrderAnd("a", "customer"), aboutOnly("b", "customer")
		a.Locks[1].Wait, b.Locks[0].Wait = time.Second, time.Second
		f.pageAfter(0, r)
		var wg sync.WaitGroup
		for _, req := range []*delivery{about("head", "7"), a} {
			wg.Go(func() { f.workAlone(r, req, new(sync.Map)) })
			time.Sleep(250 * time.Millisecond)
		}
		defer wg.Wait()
		f.rejectedAfter(2*time.Second, r, b)
	})
	runInFakeTime(t, "the next lock still gets its full wait", func(_ *testing.T, f *fixture) {
		r, a := f.replica(), aboutOrderAnd("a", "user")
		a.Locks[1].Wait = time.Second
		f.pageAfter(0, r)
		other := f.startsAfter(0, f.replica(), aboutOnly("other", "user"))
		time.AfterFunc(lockWait+time.Second/2, func() { other.Settle(done("ok")) })
		f.startsAfter(lockWait+time.Second/2, r, a)
	})
}

func TestPagesAtMostDoubleTheWait(t *testing.T) {
	// The delivery under test needs the object lock of an order and then that of a user. For
	// each lock, another delivery is ahead of it. A browser's page request holds the order's
	// lock.
	const long = 5 * lockWait
	for _, tt := range []struct {
		name       string
		orderWork  time.Duration // how long a competing delivery keeps the order's lock
		pageOnUser bool
	}{
		{"the first lock stays busy", long, false},
		{"the second lock stays busy", lockWait / 2, false},
		{"the second lock stays busy after another page", lockWait / 2, true},
	} {
		runInFakeTime(t, tt.name, func(t *testing.T, f *fixture) {
			r, user := f.replica(), aboutOnly("user", "user")
			f.pageAfter(0, r)
			if tt.pageOnUser {
				r.AwaitPage(t.Context(), "shop", "thanks", user.Locks)
			}
			for req, work := range map[*delivery]time.Duration{about("order", "7"): tt.orderWork, user: long} {
				go func() {
					if a, err := f.lockAndStart(r, req); err == nil {
						time.Sleep(work)
						a.Settle(done("ok"))
					}
				}()
			}
			time.Sleep(time.Millisecond)
			defer time.Sleep(6 * lockWait)
			f.rejectedAfter(2*lockWait, r, aboutOrderAnd("a", "user"))
		})
	}
	runInFakeTime(t, "a delivery is rejected after a full wait for another delivery", func(_ *testing.T, f *fixture) {
		r := f.replica()
		f.pageAfter(0, r)
		f.startsAfter(0, f.replica(), aboutOnly("other", "user"))
		f.getsNoLock(r, aboutOrderAnd("a", "user"))
	})
}

func TestPageDuringShutdown(t *testing.T) {
	runInFakeTime(t, "a running page keeps its lock", func(t *testing.T, f *fixture) {
		r := f.replica()
		time.AfterFunc(time.Second, f.pageAfter(0, r))
		go r.Close(t.Context())
		f.startsAfter(time.Second, f.replica(), about("a", "7"))
	})
	runInFakeTime(t, "a waiting page keeps waiting", func(t *testing.T, f *fixture) {
		r := f.replica()
		a := f.startsAfter(0, r, about("a", "7"))
		time.AfterFunc(time.Second, func() { r.Close(t.Context()) })
		time.AfterFunc(2*time.Second, func() { a.Settle(done("ok")) })
		f.pageAfter(2*time.Second, r)()
		f.noLocksLeft(r)
	})
}

// An attacker sends 100 page requests per second that lock the objects of upcoming webhooks
// and never finish. Each webhook must still get its lock in time.
func TestManyPages(t *testing.T) {
	runInFakeTime(t, "each delivery runs exclusively and in time", func(t *testing.T, f *fixture) {
		gates := []*replica{f.replica(), f.replica()}
		var wg sync.WaitGroup
		var running sync.Map
		for i := range max(1000, *manyLocks) {
			object := fmt.Sprint(i)
			gates[i%2].AwaitPage(t.Context(), "shop", "thanks", locksOn(object))
			time.Sleep(10 * time.Millisecond)
			if i%99 != 0 {
				continue
			}
			for k, r := range gates {
				wg.Go(func() { r.AwaitPage(t.Context(), "shop", "thanks", locksOn(object)) })
				wg.Go(func() {
					began := time.Now()
					if ran := f.workAlone(r, about(fmt.Sprint(i, "-", k), object), &running); ran == 0 || time.Since(began) > 2*lockWait {
						t.Errorf("on object %s: %d attempts after %v", object, ran, time.Since(began))
					}
				})
			}
		}
		wg.Wait()
		time.Sleep(object.MaxPageLock)
		f.noLocksLeft(gates...)
	})
}
