package object_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/object"
	"oncegate/lock/store/storetest"
)

const (
	lockWait     = 3 * time.Second
	lockAppLimit = 20 * time.Second
)

var (
	done          = gatetest.Done
	unsentOutcome = lock.Outcome{State: lock.StateReleased, Cause: lock.CauseWaiting}
)

func locksOn(objects ...string) (locks []object.Lock) {
	for _, name := range objects {
		locks = append(locks, object.Lock{Kind: "order", Object: name, Wait: lockWait, Required: true})
	}
	return locks
}

// A delivery is a request and the locks that it needs.
type delivery struct {
	*lock.Request
	Locks []object.Lock
}

// about returns a delivery that requires locks on the given objects.
func about(id string, objects ...string) *delivery {
	req := gatetest.Request(id)
	req.Policy.AppLimit = lockAppLimit
	return &delivery{req, locksOn(objects...)}
}

type fixture struct{ *gatetest.Fixture }

func runInFakeTime(t *testing.T, name string, test func(*testing.T, *fixture)) {
	gatetest.InFakeTime(t, name, func(t *testing.T, f *gatetest.Fixture) { test(t, &fixture{f}) })
}

// A replica is one simulated process.
type replica struct {
	*lock.Gate
	*object.Locker
}

func (f *fixture) replica(through ...lock.Store) *replica {
	g := f.Gate(through...)
	return &replica{g, object.NewLocker(g, func(object.Event) {})}
}

// An attempt ignores every Settle after the first, so that cleanup can always call it.
type attempt struct {
	*object.Attempt
	settled atomic.Bool
}

func (a *attempt) Settle(o lock.Outcome) {
	if !a.settled.Swap(true) {
		a.Attempt.Settle(o)
	}
}

// lockAndStart calls Begin, Await and Start. If Await or Start fails, it settles the attempt
// as unsent.
func (f *fixture) lockAndStart(r *replica, req *delivery) (*attempt, error) {
	d := r.Begin(f.T.Context(), req.Request)
	if d.Verdict != lock.Run {
		return nil, fmt.Errorf("verdict %d", d.Verdict)
	}
	a := &attempt{Attempt: r.Guard(d.Attempt, req.Locks)}
	err := a.Await()
	if err == nil {
		err = a.Start()
	}
	if err != nil {
		a.Settle(unsentOutcome)
	}
	return a, err
}

// startsAfter checks that req's attempt starts after about want.
func (f *fixture) startsAfter(want time.Duration, r *replica, req *delivery) *attempt {
	f.T.Helper()
	began := time.Now()
	a, err := f.lockAndStart(r, req)
	if err != nil {
		f.T.Fatalf("lock and start %s: %v", req.Items[0].Text, err)
	}
	f.T.Cleanup(func() {
		synctest.Wait()
		a.Settle(gatetest.Broken)
	})
	if took := time.Since(began); (took - want).Abs() > 100*time.Millisecond {
		f.T.Errorf("%s started after %v, want %v", req.Items[0].Text, took, want)
	}
	return a
}

func (f *fixture) getsNoLock(r *replica, req *delivery) {
	f.T.Helper()
	a, err := f.lockAndStart(r, req)
	if err == nil {
		a.Settle(gatetest.Broken)
	}
	if !errors.Is(err, object.ErrLocked) {
		f.T.Errorf("%s: got %v, want ErrLocked", req.Items[0].Text, err)
	}
}

// replicaWithFault returns a replica and a function that sets the fault for all its store calls.
func (f *fixture) replicaWithFault() (*replica, func(storetest.Fault)) {
	var fault atomic.Int32
	r := f.replica(storetest.NewFlaky(f.Store.Sibling(), func(storetest.Call) storetest.Fault { return storetest.Fault(fault.Load()) }))
	return r, func(injected storetest.Fault) { fault.Store(int32(injected)) }
}

func (f *fixture) roundTrips() int {
	return f.Count(lock.EventWriteRoundTrip) + f.Count(lock.EventReadRoundTrip)
}

// noLocksLeft checks that no object locks remain in the store or in memory.
func (f *fixture) noLocksLeft(gates ...*replica) {
	f.T.Helper()
	time.Sleep(time.Millisecond)
	synctest.Wait()
	left, err := f.Store.List(f.T.Context(), lock.Filter{Namespace: "shop", Scope: object.ScopePrefix + "order"}, lock.Cursor{}, 10)
	if err != nil || len(left) > 0 {
		f.T.Errorf("%d locks remain in the store (%v)", len(left), err)
	}
	for _, r := range gates {
		if n := r.LocksInMemory(); n > 0 {
			f.T.Errorf("%d lock entries remain in memory", n)
		}
	}
}

func TestLockEnds(t *testing.T) {
	for name, c := range map[string]struct {
		outcome lock.Outcome
		after   time.Duration
	}{
		"immediately after a 2xx":                   {done("ok"), time.Second},
		"immediately after a 500":                   {gatetest.ServerError, time.Second},
		"immediately if nothing was sent":           {unsentOutcome, time.Second},
		"at the app limit if there was no response": {gatetest.Broken, lockAppLimit},
	} {
		runInFakeTime(t, name, func(t *testing.T, f *fixture) {
			one, other := f.replica(), f.replica()
			first := f.startsAfter(0, one, about("a", "7"))
			f.startsAfter(0, other, about("of another object", "8")).Settle(done("ok"))
			time.AfterFunc(time.Second, func() { first.Settle(c.outcome) })
			next := about("b", "7")
			next.Locks[0].Wait = time.Minute
			second := f.startsAfter(c.after, other, next)
			if got := second.Number(); got != 1 {
				t.Errorf("attempt = %v, want 1", got)
			}
			if second.SecondRun() {
				t.Error("waiting for the lock made the attempt a second run")
			}
			if got := f.Record("b").Cause; got != "" {
				t.Errorf("cause = %q, want none", got)
			}
			second.Settle(done("ok"))
			f.noLocksLeft(one, other)
		})
	}
	for _, appLimit := range []time.Duration{0, lockAppLimit} {
		runInFakeTime(t, fmt.Sprint("by expiry if the holder crashes, with app limit ", appLimit), func(_ *testing.T, f *fixture) {
			dying, fail := f.replicaWithFault()
			first, next := about("a", "7"), about("b", "7")
			first.Policy.AppLimit, next.Locks[0].Wait = appLimit, time.Minute
			f.startsAfter(0, dying, first)
			fail(storetest.Before)
			f.startsAfter(gatetest.Lease+appLimit, f.replica(), next)
		})
	}
	runInFakeTime(t, "not while a holder without an app limit renews it", func(_ *testing.T, f *fixture) {
		first := about("a", "7")
		first.Policy.AppLimit = 0
		f.startsAfter(0, f.replica(), first)
		time.Sleep(time.Minute)
		f.getsNoLock(f.replica(), about("b", "7"))
	})
}

func TestLockAndClaimInteraction(t *testing.T) {
	runInFakeTime(t, "after the wait, an event is rejected or runs without an optional lock", func(_ *testing.T, f *fixture) {
		r := f.replica()
		f.startsAfter(0, r, about("a", "7"))
		f.getsNoLock(r, about("b", "7"))
		overtaking := about("b", "7")
		overtaking.Locks[0].Required = false
		f.startsAfter(lockWait, r, overtaking).Settle(done("ok"))
		f.getsNoLock(f.replica(), about("c", "7"))
	})
	runInFakeTime(t, "a done event is replayed without waiting for or keeping the lock", func(t *testing.T, f *fixture) {
		one, other := f.replica(), f.replica()
		f.startsAfter(0, one, about("a", "7")).Settle(done("ok"))
		time.Sleep(time.Second)
		f.Begin(other.Gate, about("a").Request, lock.Replay)
		f.noLocksLeft(one, other)
		f.startsAfter(0, one, about("b", "7"))
		began := time.Now()
		f.Begin(f.Gate(), about("a").Request, lock.Replay)
		if time.Since(began) > 0 {
			t.Error("a duplicate waited for the lock")
		}
	})
	runInFakeTime(t, "a crash while waiting does not make the event unknown", func(t *testing.T, f *fixture) {
		dying, fail := f.replicaWithFault()
		first := f.startsAfter(0, f.replica(), about("a", "7"))
		go f.lockAndStart(dying, about("b", "7"))
		time.Sleep(time.Second)
		fail(storetest.Before)
		first.Settle(done("ok"))
		time.Sleep(10 * time.Second)
		retry := about("b", "7")
		retry.Policy.OnUnknown = lock.HoldUnknown
		if f.startsAfter(0, f.replica(), retry).SecondRun() {
			t.Error("the retry is reported as a second run")
		}
	})
	runInFakeTime(t, "Start fails if a required lock was lost", func(t *testing.T, f *fixture) {
		r, req := f.replica(), about("a", "7")
		slow := r.Guard(f.Begin(r.Gate, req.Request, lock.Run).Attempt, req.Locks)
		defer slow.Settle(unsentOutcome)
		if err := slow.Await(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(gatetest.Lease + lockAppLimit)
		f.startsAfter(0, f.replica(), about("b", "7"))
		if err := slow.Start(); !errors.Is(err, object.ErrLocked) {
			t.Errorf("start: %v", err)
		}
	})
}

func TestLockInOutage(t *testing.T) {
	for _, fault := range []storetest.Fault{storetest.Before, storetest.After, storetest.Late} {
		runInFakeTime(t, fmt.Sprint("while taking the lock, fault ", fault), func(t *testing.T, f *fixture) {
			r, fail := f.replicaWithFault()
			a := r.Guard(f.Begin(r.Gate, about("a").Request, lock.Run).Attempt, locksOn("7"))
			fail(fault)
			if err := a.Await(); !errors.Is(err, lock.ErrUnavailable) {
				t.Errorf("Await returned %v, want ErrUnavailable", err)
			}
			a.Settle(unsentOutcome)
			fail(storetest.NoFault)
			time.Sleep(time.Second)
			f.startsAfter(0, f.replica(), about("b", "7"))
		})
		runInFakeTime(t, fmt.Sprint("at the settle, fault ", fault), func(t *testing.T, f *fixture) {
			r, fail := f.replicaWithFault()
			a := f.startsAfter(0, r, about("a", "7"))
			fail(fault)
			began := time.Now()
			a.Settle(done("ok"))
			if took := time.Since(began); took > 2100*time.Millisecond {
				t.Errorf("Settle returned after %v, want one store timeout for the claim and the lock", took)
			}
			fail(storetest.NoFault)
			time.Sleep(time.Second)
			f.startsAfter(0, r, about("b", "7"))
		})
	}
}

func (f *fixture) asWorker(id string) *delivery { return &delivery{f.AsWorker(id), locksOn("7")} }

func TestWorkerLeavesSlowLock(t *testing.T) {
	runInFakeTime(t, "the event is postponed without using a try or bypassing the lock", func(t *testing.T, f *fixture) {
		r := f.replica()
		f.startsAfter(0, r, about("slow", "7"))
		time.Sleep(time.Second)
		f.Accept(r.Gate, "b")
		req, began := f.asWorker("b"), time.Now()
		req.Locks[0].Required = false
		f.getsNoLock(r, req)
		b := f.WantState("b", lock.StateAccepted)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the worker waited %v, want no wait", waited)
		}
		if b.Attempt+b.Schedule.Tries > 0 {
			t.Errorf("used %d attempts and %d tries, want none", b.Attempt, b.Schedule.Tries)
		}
		if b.Schedule.Due > time.Second {
			t.Errorf("the event is due in %v, want at most 1s", b.Schedule.Due)
		}
		time.Sleep(time.Second)
		req = f.asWorker("b")
		req.Locks[0].Required = false
		f.getsNoLock(f.replica(), req)
	})
}

func TestLockUsesStoreClock(t *testing.T) {
	runInFakeTime(t, "a lock expires when the store's clock passes its retention", func(_ *testing.T, f *fixture) {
		f.startsAfter(0, f.replica(), about("a", "7"))
		f.Store.Advance(lockAppLimit / 2)
		f.getsNoLock(f.replica(), about("b", "7"))
		f.Store.Advance(lockAppLimit)
		f.startsAfter(0, f.replica(), about("b", "7"))
	})
}

// A few killed handlers leave enough locks behind to occupy every worker.
func TestWorkerSoonLeavesAnOptionalLockThatIsHeldElsewhere(t *testing.T) {
	runInFakeTime(t, "held by another replica", func(t *testing.T, f *fixture) {
		f.startsAfter(0, f.replica(), about("slow", "7"))
		r := f.replica()
		f.Accept(r.Gate, "b")
		req, began := f.asWorker("b"), time.Now()
		req.Locks[0].Required = false
		f.getsNoLock(r, req)
		if got, want := time.Since(began), 250*time.Millisecond; got != want {
			t.Errorf("the worker waited for %v, want %v", got, want)
		}
	})
}
