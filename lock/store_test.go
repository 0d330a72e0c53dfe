package lock_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/statetest"
	"oncegate/lock/store/memstore"
)

// A forgetfulStore can lose all its data, as in a failover to an empty replica or a restart
// of Redis without persistence.
type forgetfulStore struct {
	now atomic.Pointer[memstore.Store]
}

func (f *forgetfulStore) forget(t *testing.T) { f.now.Store(statetest.NewStore(t)) }
func (f *forgetfulStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	return f.now.Load().Apply(ctx, batch)
}
func (f *forgetfulStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	return f.now.Load().Read(ctx, keys)
}
func (f *forgetfulStore) Close() error { return nil }

// If the store loses a claim, its holder recreates it unless another attempt has begun.
func TestStoreLosesClaim(t *testing.T) {
	// begun starts an attempt and then empties the store.
	begun := func(t *testing.T, f *fixture, req *lock.Request) (*lock.Attempt, *lock.Gate, *forgetfulStore) {
		store := &forgetfulStore{}
		store.forget(t)
		attempt := f.Run(f.Gate(store), req)
		if err := attempt.Start(); err != nil {
			t.Fatal(err)
		}
		store.forget(t)
		return attempt, f.Gate(store), store
	}
	held := func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown }

	runInFakeTime(t, "a 2xx is still saved", func(t *testing.T, f *fixture) {
		a, other, _ := begun(t, f, request("evt_1"))
		if got := a.Settle(done("A")); got != lock.SettleSaved {
			t.Errorf("Settle = %d, want SettleSaved", got)
		}
		if d := f.Begin(other, request("evt_1"), lock.Replay); string(d.Response.Body) != "A" || d.Record.Attempt != 1 {
			t.Errorf("replayed %q, attempt %d", d.Response.Body, d.Record.Attempt)
		}
	})
	runInFakeTime(t, "an unknown outcome is still saved", func(t *testing.T, f *fixture) {
		a, other, _ := begun(t, f, with(request("evt_1"), held))
		a.Settle(broken)
		f.Begin(other, with(request("evt_1"), held), lock.Held)
	})
	runInFakeTime(t, "a renewal recreates the claim", func(t *testing.T, f *fixture) {
		a, other, _ := begun(t, f, request("evt_1"))
		time.Sleep(time.Second) // long enough for a renewal
		synctest.Wait()
		f.Begin(other, with(request("evt_1"), func(req *lock.Request, _ *lock.Policy) { req.Wait = 0 }), lock.Busy)
		a.Settle(done("A"))
		f.Begin(other, request("evt_1"), lock.Replay)
	})
	runInFakeTime(t, "another attempt's claim is not overwritten", func(t *testing.T, f *fixture) {
		a, other, _ := begun(t, f, request("evt_1"))
		b := f.Run(other, request("evt_1"))
		if got := a.Settle(done("A")); got != lock.SettleFenced {
			t.Errorf("Settle = %d, want SettleFenced", got)
		}
		b.Settle(done("B"))
		if d := f.Begin(other, request("evt_1"), lock.Replay); string(d.Response.Body) != "B" {
			t.Errorf("replayed %q", d.Response.Body)
		}
	})
	runInFakeTime(t, "a late 2xx is saved if the record is lost again", func(t *testing.T, f *fixture) {
		a, other, store := begun(t, f, request("evt_1"))
		f.Run(other, request("evt_1"))
		a.Settle(done("A"))
		store.forget(t)
		time.Sleep(3 * time.Second)
		f.Begin(f.Gate(store), request("evt_1"), lock.Replay)
	})
}

// Emptying a store in use, as FLUSHALL or TRUNCATE does, is reported as EventRecordLost.
func TestStoreIsEmptied(t *testing.T) {
	runInFakeTime(t, "a renewal detects the loss", func(t *testing.T, f *fixture) {
		a := f.Run(f.Gate(), request("evt_1"))
		f.Record("evt_1")
		f.Store.Remove(item("evt_1").Key)
		time.Sleep(time.Second)
		if n := f.Count(lock.EventRecordLost); n != 1 {
			t.Errorf("unexpected number of reports: %d", n)
		}
		if got := a.Settle(done("")); got != lock.SettleSaved {
			t.Errorf("Settle = %d, want SettleSaved", got)
		}
	})
}
