package lock_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/memlock"
)

// A forgetfulStore is one whose server can be replaced by an empty one: a replica
// to which nothing was copied, a Redis that kept nothing on disk.
type forgetfulStore struct{ now atomic.Pointer[memlock.Store] }

func (f *forgetfulStore) forget() { f.now.Store(memlock.New()) }
func (f *forgetfulStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	return f.now.Load().Apply(ctx, batch)
}
func (f *forgetfulStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	return f.now.Load().Read(ctx, keys)
}
func (f *forgetfulStore) Close() error { return nil }

// What a process knows of a claim that the store has forgotten is not lost, as long
// as nobody else has begun it.
func TestForgotten(t *testing.T) {
	// begun is an attempt that has sent something when the store forgets it.
	begun := func(t *testing.T, r *rig, a *lock.Request) (*lock.Attempt, *lock.Gate, *forgetfulStore) {
		store := &forgetfulStore{}
		store.forget()
		attempt := r.run(r.gate(store), a)
		if err := attempt.Start(); err != nil {
			t.Fatal(err)
		}
		store.forget()
		return attempt, r.gate(store), store
	}
	held := func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown }

	bubble(t, "B63 a 2xx is written all the same", func(t *testing.T, r *rig) {
		a, other, _ := begun(t, r, ask("evt_1"))
		if got := a.Settle(done("A")); got != lock.SettleStands {
			t.Errorf("settled: %d", got)
		}
		if d := r.begin(other, ask("evt_1"), lock.Replay); string(d.Answer.Body) != "A" || d.Record.Attempt != 1 {
			t.Errorf("replayed %q, attempt %d", d.Answer.Body, d.Record.Attempt)
		}
	})
	bubble(t, "B63 what may have taken effect is unknown", func(t *testing.T, r *rig) {
		a, other, _ := begun(t, r, with(ask("evt_1"), held))
		a.Settle(broken)
		r.begin(other, with(ask("evt_1"), held), lock.Held)
	})
	bubble(t, "B63 a renewal makes the claim anew", func(t *testing.T, r *rig) {
		a, other, _ := begun(t, r, ask("evt_1"))
		time.Sleep(time.Second) // a third of the lease is over
		synctest.Wait()
		r.begin(other, with(ask("evt_1"), func(a *lock.Request, _ *lock.Policy) { a.Wait = 0 }), lock.Busy)
		a.Settle(done("A"))
		r.begin(other, ask("evt_1"), lock.Replay)
	})
	bubble(t, "B63 the record of who began it meanwhile stands", func(t *testing.T, r *rig) {
		a, other, _ := begun(t, r, ask("evt_1"))
		b := r.run(other, ask("evt_1"))
		if got := a.Settle(done("A")); got != lock.SettleFenced {
			t.Errorf("settled: %d", got)
		}
		b.Settle(done("B"))
		if d := r.begin(other, ask("evt_1"), lock.Replay); string(d.Answer.Body) != "B" {
			t.Errorf("replayed %q", d.Answer.Body)
		}
	})
	bubble(t, "B63 a 2xx that comes late is written over nothing", func(t *testing.T, r *rig) {
		a, other, store := begun(t, r, ask("evt_1"))
		r.run(other, ask("evt_1"))
		a.Settle(done("A"))
		store.forget()
		time.Sleep(3 * time.Second)
		r.begin(r.gate(store), ask("evt_1"), lock.Replay)
	})
}

// C12: a store that is emptied while it is used, in whichever way: FLUSHALL, TRUNCATE, a
// table that is made again.
func TestStoreIsEmptied(t *testing.T) {
	empty := func(r *rig) {
		keys := []lock.Key{lock.KeyOf("shop", lock.LeaderScope, "background"), item("evt_1").Key}
		for _, k := range keys {
			r.store.Remove(k)
		}
	}
	bubble(t, "C12 who leads finds out", func(t *testing.T, r *rig) {
		g := r.gate()
		b := lock.StartBackground(g, r.store, lock.BackgroundOptions{Namespace: "shop", Lease: 30 * time.Second})
		time.Sleep(time.Minute)
		if n := r.count(lock.EventForgotten); n != 0 {
			t.Errorf("told %d times, and nothing was lost", n)
		}
		empty(r)
		time.Sleep(30 * time.Second)
		if n := r.count(lock.EventForgotten); n != 1 {
			t.Errorf("told %d times", n)
		}
		b.Close()
	})
	bubble(t, "C12 who renews finds out", func(t *testing.T, r *rig) {
		a := r.run(r.gate(), ask("evt_1"))
		r.record("evt_1")
		empty(r)
		time.Sleep(time.Second)
		if n := r.count(lock.EventForgotten); n != 1 {
			t.Errorf("told %d times", n)
		}
		if got := a.Settle(done("")); got != lock.SettleStands {
			t.Errorf("settle: %d", got)
		}
	})
}
