package lock_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/gatetest"
)

func TestTakeover(t *testing.T) {
	runInFakeTime(t, "a renewal before the first byte keeps the full app limit", testEarlyRenewalKeepsAppLimit)
	runInFakeTime(t, "an expired lease is taken over once", testExpiredLeaseIsTakenOver)
	runInFakeTime(t, "an expired lease counts as an unknown outcome", testExpiredLeaseIsCounted)
	runInFakeTime(t, "a late sweep does not overwrite the outcome", testLateSweepKeepsOutcome)

	for _, outcome := range []struct {
		name string
		end  lock.Outcome
		body string // the expected replay
	}{
		{"a 2xx", done("A"), "B"},
		{"a failure", released, "B"},
		{"an unknown outcome", broken, "B"},
	} {
		runInFakeTime(t, "a paused holder comes back with "+outcome.name+" after its successor is done", func(t *testing.T, f *fixture) {
			a, b := f.Freezable(), f.Gate()
			first := f.Run(a.Gate, request("evt_1"))
			a.Freeze()
			time.Sleep(3 * time.Second)
			f.Run(b, request("evt_1")).Settle(done("B"))
			before := f.Record("evt_1")
			a.Thaw()
			if got := first.Settle(outcome.end); got != lock.SettleFenced {
				t.Errorf("Settle = %d, want SettleFenced", got)
			}
			if after := f.Record("evt_1"); after.Version != before.Version {
				t.Error("the fenced holder changed the record")
			}
			f.Replays(b, "evt_1", outcome.body)
			if f.Count(lock.EventFenced) != 1 {
				t.Errorf("%d fenced writes", f.Count(lock.EventFenced))
			}
		})
	}

	runInFakeTime(t, "a late 2xx waits for the next attempt and is saved if that fails", testLate2xxWaitsForItsSuccessor)
	runInFakeTime(t, "a late 2xx is saved even if another attempt starts first", testDeliveryBeforeLate2xx)
	runInFakeTime(t, "a holder with an expired lease can settle before a takeover", testHolderComesBackBeforeAnybodyTookOver)

	for state, cause := range map[lock.State]lock.Cause{lock.StateReleased: lock.CauseRolledBack, lock.StateDone: lock.CauseCommitted} {
		runInFakeTime(t, "a resolution as "+state.String()+" fences the holder although the token is unchanged", func(t *testing.T, f *fixture) {
			testResolutionEndsHoldersClaim(t, f, state, cause)
		})
	}

	runInFakeTime(t, "Start fails after a takeover", testStartFailsAfterTakeover)
	runInFakeTime(t, "Start fails after a takeover even if the lease is valid by the local clock", testStartFailsAfterEarlyTakeover)
	runInFakeTime(t, "Start renews an expired lease that was not taken over", testRenewalBeforeSend)
}

func testResolutionEndsHoldersClaim(t *testing.T, f *fixture, state lock.State, cause lock.Cause) {
	a, b := f.Freezable(), f.Gate()
	hold := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	first := f.Run(a.Gate, hold)
	a.Freeze()
	time.Sleep(3 * time.Second)
	f.Begin(b, hold, lock.Held)
	rec := f.Record("evt_1")
	next := rec
	next.Transition(state, cause)
	next.Retain = time.Hour
	if _, err := f.Store.Apply(context.Background(), []lock.Change{{Expect: rec.Version, Next: next}}); err != nil {
		t.Fatal(err)
	}
	a.Thaw()
	time.Sleep(3 * time.Second) // long enough for a renewal
	first.Settle(broken)
	if now := f.Record("evt_1"); now.Version != next.Version {
		t.Errorf("the fenced holder changed the record to %s", now.State)
	}
}

func testExpiredLeaseIsTakenOver(t *testing.T, f *fixture) {
	dead, b := f.Freezable(), f.Gate()
	first := f.Run(dead.Gate, request("evt_1"))
	dead.Freeze()
	var hits atomic.Int64
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			d := b.Begin(context.Background(), with(request("evt_1"), func(req *lock.Request, _ *lock.Policy) { req.Wait += grace }))
			if d.Verdict == lock.Run {
				hits.Add(1)
				if d.Attempt.Number() != 2 || !d.Attempt.SecondRun() {
					t.Errorf("attempt %d", d.Attempt.Number())
				}
				d.Attempt.Settle(done("second"))
			} else if d.Verdict != lock.Replay {
				t.Errorf("verdict = %d, want Replay", d.Verdict)
			}
		})
	}
	both.Wait()
	if hits.Load() != 1 || f.Count(lock.EventLeaseExpired) != 1 {
		t.Errorf("got %d runs and %d expired leases, want 1 of each", hits.Load(), f.Count(lock.EventLeaseExpired))
	}
	dead.Thaw()
	first.Settle(broken)
}

func testLate2xxWaitsForItsSuccessor(t *testing.T, f *fixture) {
	a, b := f.Freezable(), f.Gate()
	first := f.Run(a.Gate, request("evt_1"))
	a.Freeze()
	time.Sleep(3 * time.Second)
	second := f.Run(b, request("evt_1"))
	a.Thaw()
	if got := first.Settle(done("A")); got != lock.SettleFenced {
		t.Errorf("Settle = %d, want SettleFenced", got)
	}
	if rec := f.Record("evt_1"); rec.State != lock.StateRunning || rec.Attempt != 2 {
		t.Fatal("the successor's claim was touched")
	}
	second.Settle(broken)
	time.Sleep(5 * time.Second)
	f.Replays(b, "evt_1", "A")
	if rec := f.Record("evt_1"); rec.Flags&lock.FlagLate == 0 || a.Gate.Pending() != 0 {
		t.Error("not marked late")
	}
}

func testDeliveryBeforeLate2xx(t *testing.T, f *fixture) {
	a, b := f.Freezable(), f.Gate()
	first := f.Run(a.Gate, request("evt_1"))
	a.Freeze()
	time.Sleep(3 * time.Second)
	second := f.Run(b, request("evt_1"))
	a.Thaw()
	first.Settle(done("A"))
	time.AfterFunc(time.Second, func() { second.Settle(serverError) }) // between two flushes by a
	third := f.Run(b, request("evt_1"))
	if third.Number() != 3 || !third.SecondRun() {
		t.Errorf("attempt %d, second run %v; want 3, true", third.Number(), third.SecondRun())
	}
	third.Settle(serverError)
	time.Sleep(time.Second)
	f.Replays(b, "evt_1", "A")
}

func testEarlyRenewalKeepsAppLimit(t *testing.T, f *fixture) {
	a, b := f.Freezable(), f.Gate()
	limited := with(request("evt_1"), func(req *lock.Request, p *lock.Policy) { req.Wait, p.AppLimit = time.Second, time.Minute })
	attempt := f.Begin(a.Gate, limited, lock.Run).Attempt
	time.Sleep(time.Second)
	if writes, _ := a.Store.Calls(); writes != 2 {
		t.Fatalf("%d writes, want a begin and one renewal", writes)
	}
	if err := attempt.Start(); err != nil {
		t.Fatal(err)
	}
	a.Freeze() // before the next renewal
	time.Sleep(3 * time.Second)
	f.Begin(b, limited, lock.Settling) // records the expired lease
	time.Sleep(2 * grace)
	f.Begin(b, limited, lock.Settling)
	a.Thaw()
}

func testHolderComesBackBeforeAnybodyTookOver(t *testing.T, f *fixture) {
	a, b := f.Freezable(), f.Gate()
	hold := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	first := f.Run(a.Gate, hold)
	a.Freeze()
	time.Sleep(3 * time.Second)
	f.Begin(b, hold, lock.Held)
	a.Thaw()
	if got := first.Settle(done("A")); got != lock.SettleSaved {
		t.Errorf("Settle = %d, want SettleSaved", got)
	}
	f.Replays(b, "evt_1", "A")
}

func testStartFailsAfterTakeover(t *testing.T, f *fixture) {
	a, b := f.Freezable(), f.Gate()
	d := f.Begin(a.Gate, request("evt_1"), lock.Run)
	a.Freeze()
	time.Sleep(3 * time.Second)
	second := f.Run(b, request("evt_1"))
	a.Thaw()
	if err := d.Attempt.Start(); err != lock.ErrFenced {
		t.Fatalf("start: %v", err)
	}
	d.Attempt.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
	second.Settle(done("B"))
	f.Replays(a.Gate, "evt_1", "B")
}

func testStartFailsAfterEarlyTakeover(t *testing.T, f *fixture) {
	attempt := f.Begin(f.Gate(), request("evt_1"), lock.Run).Attempt
	taken := f.Record("evt_1")
	taken.Token = lock.NewToken()
	if _, err := f.Gate().Client().Replace(t.Context(), taken.Version, taken); err != nil {
		t.Fatal(err)
	}
	time.Sleep(gatetest.Lease / 2) // long enough for a renewal
	if err := attempt.Start(); !errors.Is(err, lock.ErrFenced) {
		t.Errorf("Start = %v, want ErrFenced", err)
	}
}

func testExpiredLeaseIsCounted(t *testing.T, f *fixture) {
	once := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.Attempts = 1 })
	dead := f.Freezable()
	f.Run(dead.Gate, once)
	dead.Freeze()
	defer dead.Thaw()
	time.Sleep(2 * gatetest.Lease)
	f.Begin(f.Gate(), once, lock.Held)
}

func testLateSweepKeepsOutcome(t *testing.T, f *fixture) {
	holder := f.Freezable()
	attempt := f.Run(holder.Gate, request("evt_1"))
	holder.Freeze()
	time.Sleep(2 * gatetest.Lease)
	expired := f.Record("evt_1")
	holder.Thaw()
	attempt.Settle(done("ok"))

	if _, err := f.Gate().Expire(t.Context(), []lock.Record{expired}); err != nil {
		t.Fatal(err)
	}
	f.WantState("evt_1", lock.StateDone)
}

func testRenewalBeforeSend(t *testing.T, f *fixture) {
	a := f.Freezable()
	d := f.Begin(a.Gate, request("evt_1"), lock.Run)
	a.Freeze()
	time.Sleep(3 * time.Second)
	a.Thaw()
	if err := d.Attempt.Start(); err != nil {
		t.Fatal(err)
	}
	if rec := f.Record("evt_1"); rec.Lease <= time.Second {
		t.Errorf("lease %v", rec.Lease)
	}
	d.Attempt.Settle(done(""))
}

func TestLostContext(t *testing.T) {
	for name, fails := range map[string]func(p *gatetest.Process){
		"fails": func(p *gatetest.Process) { p.Store.GoDown() },
		"hangs": func(p *gatetest.Process) { p.Freeze() },
	} {
		runInFakeTime(t, "without an app limit, the request is canceled with the lease if the store "+name, func(t *testing.T, f *fixture) {
			a, b := f.Freezable(), f.Gate()
			first := f.Run(a.Gate, request("evt_1"))
			time.Sleep(5 * time.Second)
			if first.Lost().Err() != nil {
				t.Fatal("Lost was canceled although the lease was renewed")
			}
			fails(a)
			cut := time.Now()
			next := make(chan time.Time, 1)
			go func() {
				d := b.Begin(context.Background(), with(request("evt_1"), func(req *lock.Request, _ *lock.Policy) { req.Wait = time.Minute }))
				next <- time.Now()
				d.Attempt.Settle(done("B"))
			}()
			<-first.Lost().Done()
			ended := time.Now()
			if took := ended.Sub(cut); took > 2*time.Second {
				t.Errorf("Lost was canceled after %v, want at most 2s", took)
			}
			if began := <-next; began.Before(ended) {
				t.Error("the next attempt began before the first was canceled")
			}
			a.Store.ComeUp()
			a.Thaw()
			first.Settle(broken)
		})
	}

	runInFakeTime(t, "with an app limit, the request continues after the lease expires", func(t *testing.T, f *fixture) {
		a := f.Freezable()
		first := f.Run(a.Gate, limited("evt_1", lock.RetryUnknown))
		a.Store.GoDown()
		time.Sleep(time.Minute)
		if first.Lost().Err() != nil {
			t.Error("Lost was canceled")
		}
		a.Store.ComeUp()
		first.Settle(done("A"))
	})
}

// A lateReplyStore applies each write at once, and delays its reply.
type lateReplyStore struct {
	lock.Store
	delay time.Duration
}

func (s lateReplyStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	defer time.Sleep(s.delay)
	return s.Store.Apply(ctx, batch)
}

// The store starts a lease when it applies the write, not when its reply arrives.
func TestLateReplyDoesNotExtendTheLease(t *testing.T) {
	for name, lastWrite := range map[string]int{"to the begin": 1, "to a renewal": 2} {
		runInFakeTime(t, name, func(t *testing.T, f *fixture) {
			faulty := &faultyStore{Store: lateReplyStore{f.Store.Sibling(), gatetest.Lease / 4}}
			faulty.Set(func(n int, _ []lock.Change) (applied, replied bool) { return n <= lastWrite, true })
			attempt := f.Run(f.Gate(faulty), request("evt_1"))
			time.Sleep(gatetest.Lease / 2) // long enough for a renewal

			time.Sleep(f.Record("evt_1").Lease + time.Millisecond)
			if attempt.Lost().Err() == nil {
				t.Error("the attempt continues after its lease has expired in the store")
			}
		})
	}
}
