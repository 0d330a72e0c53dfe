package lock_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/gatetest"
)

func TestLostReplies(t *testing.T) {
	runInFakeTime(t, "a begin with a lost reply recognizes its own claim", testBeginWithLostReply)
	runInFakeTime(t, "an outage rejects a delivery within the timeout, and the event runs later", testOutageRejectsWithinTimeout)
	runInFakeTime(t, "an abandoned insert that arrives late is not applied", testLateInsertIsNotApplied)
	runInFakeTime(t, "an abandoned takeover that arrives late is not applied", testLateTakeoverIsNotApplied)
	runInFakeTime(t, "a failed settle is saved later", testFailedSettleIsSavedLater)
	runInFakeTime(t, "a settle with a lost reply is reported as saved", testSettleWithLostReply)
}

func testBeginWithLostReply(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	faulty.Set(func(n int, _ []lock.Change) (bool, bool) { return true, n > 1 })
	g := f.Gate(faulty)
	start := time.Now()
	a := f.Run(g, request("evt_1"))
	if a.Number() != 1 || time.Since(start) > time.Second {
		t.Errorf("got attempt %d after %v, want attempt 1 without waiting", a.Number(), time.Since(start))
	}
	a.Settle(done("once"))
	f.Replays(g, "evt_1", "once")
}

func testOutageRejectsWithinTimeout(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	faulty.GoDown()
	g := f.Gate(faulty)
	start := time.Now()
	f.Begin(g, request("evt_1"), lock.Unavailable)
	if took := time.Since(start); took > 2100*time.Millisecond {
		t.Errorf("Begin returned after %v, want about 2s", took)
	}
	start = time.Now()
	f.Begin(g, request("evt_1"), lock.Unavailable)
	if took := time.Since(start); took > 2100*time.Millisecond {
		t.Errorf("Begin with a pending undo returned after %v, want about 2s", took)
	}
	faulty.ComeUp()
	time.Sleep(5 * time.Second)
	if g.Pending() != 0 {
		t.Error("the undo is still pending")
	}
	a := f.Run(g, request("evt_1"))
	a.Settle(done("fresh"))
}

func testLateInsertIsNotApplied(t *testing.T, f *fixture) {
	var late []lock.Change
	faulty := &faultyStore{Store: f.Store.Sibling()}
	faulty.Set(func(_ int, batch []lock.Change) (bool, bool) {
		if late == nil && batch[0].Next.State == lock.StateRunning {
			late = batch
		}
		return batch[0].Next.State != lock.StateRunning, true
	})
	g := f.Gate(faulty)
	f.Begin(g, request("evt_1"), lock.Unavailable)
	faulty.Set(nil)
	time.Sleep(5 * time.Second)
	if _, err := f.Store.Apply(context.Background(), late); err != nil {
		t.Fatal(err)
	}
	rec := f.Record("evt_1")
	if rec.State != lock.StateReleased {
		t.Errorf("state = %v, want failed", rec.State)
	}
	if rec.Attempt != 1 {
		t.Errorf("attempt = %v, want 1", rec.Attempt)
	}
	if rec.Cause != lock.CauseUndone {
		t.Errorf("cause = %q, want %q", rec.Cause, lock.CauseUndone)
	}
	if a := f.Run(g, request("evt_1")); a.Number() != 2 {
		t.Errorf("attempt %d", a.Number())
	} else {
		a.Settle(done(""))
	}
}

func testLateTakeoverIsNotApplied(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := f.Gate(faulty)
	f.Run(g, request("evt_1")).Settle(broken)
	var late []lock.Change
	faulty.Set(func(_ int, batch []lock.Change) (bool, bool) {
		if batch[0].Next.State != lock.StateRunning || batch[0].Expect == lock.None {
			return true, true
		}
		late = batch
		return false, false
	})
	f.Begin(g, request("evt_1"), lock.Unavailable)
	faulty.Set(nil)
	time.Sleep(5 * time.Second)
	if _, err := f.Store.Apply(context.Background(), late); err != nil {
		t.Fatal(err)
	}
	if rec := f.Record("evt_1"); rec.State != lock.StateUnknown || rec.Attempt != 1 {
		t.Errorf("unexpected state %s, attempt %d", rec.State, rec.Attempt)
	}
}

func testFailedSettleIsSavedLater(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	a, b := f.Gate(faulty), f.Gate()
	long := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.Lease = 30 * time.Second })
	attempt := f.Run(a, long)
	faulty.Set(failWrites)
	start := time.Now()
	if got := attempt.Settle(done("pending")); got != lock.SettlePending {
		t.Fatalf("Settle = %d, want SettlePending", got)
	}
	if took := time.Since(start); took > 2100*time.Millisecond {
		t.Errorf("Settle returned after %v, want about 2s", took)
	}
	// The event is neither run nor replayed until its outcome is saved in the store.
	short := with(request("evt_1"), func(req *lock.Request, _ *lock.Policy) { req.Wait = 100 * time.Millisecond })
	f.Begin(a, short, lock.Settling)
	faulty.Set(nil)
	f.Replays(b, "evt_1", "pending")
	f.Replays(a, "evt_1", "pending")
}

func testSettleWithLostReply(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := f.Gate(faulty)
	attempt := f.Run(g, request("evt_1"))
	faulty.Set(func(n int, _ []lock.Change) (bool, bool) { return true, n > 2 })
	if got := attempt.Settle(done("saved")); got != lock.SettleSaved {
		t.Fatalf("Settle = %d, want SettleSaved", got)
	}
	f.Replays(g, "evt_1", "saved")
}

// A slowStore delays each call. A call that is canceled during the delay has no effect.
type slowStore struct {
	gatetest.FaultyStore
	latency atomic.Int64
}

func (f *fixture) slow(latency time.Duration) (*lock.Gate, *slowStore) {
	s := &slowStore{FaultyStore: faultyStore{Store: f.Store.Sibling()}}
	s.latency.Store(int64(latency))
	return f.Gate(s), s
}

func (s *slowStore) wait(ctx context.Context) error {
	// A zero timer crashes the race detector under synctest (go.dev/issue/78156).
	if latency := time.Duration(s.latency.Load()); latency > 0 {
		select {
		case <-time.After(latency):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (s *slowStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.FaultyStore.Apply(ctx, batch)
}

func (s *slowStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.FaultyStore.Read(ctx, keys)
}

// overHalf is a latency at which one round trip fits in the store timeout, but two do not.
const overHalf = 1100 * time.Millisecond

func TestSlowStore(t *testing.T) {
	runInFakeTime(t, "an abandoned begin is undone", testSlowUndo)
	runInFakeTime(t, "a short lease is renewed in time", testSlowShortLease)
	runInFakeTime(t, "renewal recovers from a lost reply", testSlowRenewalAfterLostReply)
}

func testSlowUndo(t *testing.T, f *fixture) {
	g, s := f.slow(overHalf)
	s.GoDown()
	f.Begin(g, request("e"), lock.Unavailable)
	s.ComeUp()
	time.Sleep(time.Minute)
	if g.Pending() != 0 {
		t.Error("the undo is still pending")
	}
}

func testSlowShortLease(t *testing.T, f *fixture) {
	g, _ := f.slow(overHalf)
	a := f.Run(g, with(request("e"), func(_ *lock.Request, p *lock.Policy) { p.Lease = 3 * time.Second }))
	time.Sleep(time.Minute)
	if a.Lost().Err() != nil {
		t.Error("Lost was canceled")
	}
}

func testSlowRenewalAfterLostReply(t *testing.T, f *fixture) {
	g, _ := f.slow(overHalf)
	a := f.Run(g, with(request("e"), func(_ *lock.Request, p *lock.Policy) { p.Lease = 30 * time.Second }))
	for range 4 {
		unheard := f.Record("e")
		change := lock.Change{Expect: unheard.Version, Next: unheard}
		change.Next.Version = lock.NewVersion()
		if _, err := f.Store.Apply(t.Context(), []lock.Change{change}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(13 * time.Second)
		if f.Record("e").Version == change.Next.Version || a.Lost().Err() != nil {
			t.Fatal("the lease was not renewed in time")
		}
	}
}
func TestUnusableStore(t *testing.T) {
	unusable := func([]lock.Change) error { return fmt.Errorf("read-only: %w", lock.ErrUnusable) }

	runInFakeTime(t, "a briefly unusable store rejects no delivery", func(t *testing.T, f *fixture) {
		faulty := &faultyStore{Store: f.Store.Sibling()}
		g := f.Gate(faulty)
		faulty.Reject(unusable)
		time.AfterFunc(300*time.Millisecond, func() { faulty.Reject(nil) })
		first := f.Run(g, request("evt_1"))
		faulty.Reject(unusable)
		time.AfterFunc(300*time.Millisecond, func() { faulty.Reject(nil) })
		if got := first.Settle(done("A")); got != lock.SettleSaved {
			t.Errorf("Settle = %d, want SettleSaved", got)
		}
	})

	runInFakeTime(t, "pending writes keep their bodies while the store is unusable", func(t *testing.T, f *fixture) {
		faulty := &faultyStore{Store: f.Store.Sibling()}
		a, b := f.Gate(faulty), f.Gate()
		first := f.Run(a, request("evt_1"))
		second := f.Run(a, with(request("evt_2"), func(req *lock.Request, _ *lock.Policy) { req.Request = func() []byte { return []byte("request") } }))
		faulty.Reject(unusable)
		go second.Settle(serverError)
		if got := first.Settle(done("A")); got != lock.SettlePending {
			t.Errorf("Settle = %d, want SettlePending", got)
		}
		time.Sleep(5 * time.Minute)
		faulty.Reject(nil)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if d := f.Begin(b, request("evt_1"), lock.Replay); d.Response.Stub || string(d.Response.Body) != "A" {
			t.Errorf("replayed %+v, want the full response with body A", d.Response)
		}
		if rec := f.Record("evt_2"); string(rec.Request) != string(lock.Seal([]byte("request"))) {
			t.Errorf("%s, with the request %q", rec.State, rec.Request)
		}
	})

	runInFakeTime(t, "a delivery is rejected after the store timeout", func(t *testing.T, f *fixture) {
		faulty := &faultyStore{Store: f.Store.Sibling()}
		g := f.Gate(faulty)
		faulty.Reject(unusable)
		start := time.Now()
		f.Begin(g, request("evt_1"), lock.Unavailable)
		if took := time.Since(start); took > 2100*time.Millisecond {
			t.Errorf("Begin returned after %v, want about 2s", took)
		}
		faulty.Reject(nil)
	})
}
