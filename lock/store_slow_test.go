package lock_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
)

// A slowStore takes its time for each call. One that is given up meanwhile has no effect.
type slowStore struct {
	faultyStore
	latency atomic.Int64
}

func (r *rig) slow(latency time.Duration) (*lock.Gate, *slowStore) {
	s := &slowStore{faultyStore: faultyStore{Store: r.store.Sibling()}}
	s.latency.Store(int64(latency))
	return r.gate(s), s
}

func (s *slowStore) wait(ctx context.Context) error {
	// Timers that are due when they are made crash the race detector in a bubble (go.dev/issue/78156).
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
	return s.faultyStore.Apply(ctx, batch)
}

func (s *slowStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.faultyStore.Read(ctx, keys)
}

// overHalf is more than half of the store's timeout: one round trip fits into that, and two don't.
const overHalf = 1100 * time.Millisecond

func TestSlowStore(t *testing.T) {
	bubble(t, "a begin that was given up is undone", testSlowUndo)
	bubble(t, "a short lease is kept", testSlowShortLease)
	bubble(t, "a renewal that was not heard of is caught up with", testSlowRenewalUnheard)
	bubble(t, "a worker finds out whether its event is older", testSlowSeries)
}

func testSlowUndo(t *testing.T, r *rig) {
	g, s := r.slow(overHalf)
	s.away()
	r.begin(g, ask("e"), lock.Unavailable)
	s.back()
	time.Sleep(time.Minute)
	if g.Pending() != 0 {
		t.Error("it is still pending")
	}
}

func testSlowShortLease(t *testing.T, r *rig) {
	g, _ := r.slow(overHalf)
	a := r.run(g, with(ask("e"), func(_ *lock.Request, p *lock.Policy) { p.Lease = 3 * time.Second }))
	time.Sleep(time.Minute)
	if a.Lost().Err() != nil {
		t.Error("the exchange was cut")
	}
}

func testSlowRenewalUnheard(t *testing.T, r *rig) {
	g, _ := r.slow(overHalf)
	a := r.run(g, with(ask("e"), func(_ *lock.Request, p *lock.Policy) { p.Lease = 30 * time.Second }))
	for range 4 {
		unheard := r.record("e")
		change := lock.Change{Expect: unheard.Version, Next: unheard}
		change.Next.Version = lock.NewVersion()
		if _, err := r.store.Apply(t.Context(), []lock.Change{change}); err != nil {
			t.Fatal(err)
		}
		before := r.count(lock.EventRenewed)
		time.Sleep(13 * time.Second)
		if r.count(lock.EventRenewed) == before || a.Lost().Err() != nil {
			t.Fatal("the lease was not renewed in its time")
		}
	}
}

func testSlowSeries(t *testing.T, r *rig) {
	g, s := r.slow(0)
	for i := range int64(8) {
		r.stamped(g, fmt.Sprint("evt_", i), i, false).Settle(done("ok"))
	}
	r.announce(g, "ninth", true)
	req := with(r.asWorker("ninth"), func(_ *lock.Request, p *lock.Policy) { p.Lease = time.Minute })
	a := r.startsAfter(0, g, req)
	s.latency.Store(int64(overHalf))
	if _, err := a.Older(orderSeries, lock.Stamp{Whole: 9}, turnWait); err != nil {
		t.Error(err)
	}
	if _, err := a.Superseded(orderSeries); err != nil {
		t.Error(err)
	}
}
