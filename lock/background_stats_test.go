package lock_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
)

// A slowCatalog delays List by the latency of store.
type slowCatalog struct {
	lock.Catalog
	store *slowStore
}

func (c slowCatalog) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	if err := c.store.wait(ctx); err != nil {
		return nil, err
	}
	return c.Catalog.List(ctx, f, after, limit)
}

// statsInto returns options that save the latest statistics in last.
func statsInto(last *atomic.Pointer[lock.Stats]) lock.BackgroundOptions {
	return lock.BackgroundOptions{
		Namespace: "shop", Lease: 30 * time.Second, RetryWindows: map[string]time.Duration{"stripe": time.Minute}, Stats: last.Store,
	}
}

func TestStats(t *testing.T) {
	runInFakeTime(t, "a restarted replica clears its statistics if it is no longer the leader", testStatsEndWithLead)
	runInFakeTime(t, "statistics are collected for many scopes on a slow store", testStatsOfSlowStore)
	runInFakeTime(t, "statistics survive a failed renewal and return after an outage", testStatsOverOutage)
	runInFakeTime(t, "scheduled inbox events are not counted as unfinished", testScheduledIsNotUnfinished)
}

func testStatsEndWithLead(t *testing.T, r *fixture) {
	var mine, others atomic.Pointer[lock.Stats]
	g := r.gate()
	before := lock.StartBackground(g, r.store, statsInto(&mine))
	time.Sleep(time.Second)
	before.Close()
	if mine.Load() == nil {
		t.Error("Close cleared the statistics, which would leave a gap during a reload")
	}
	defer lock.StartBackground(r.gate(), r.store, statsInto(&others)).Close()
	time.Sleep(time.Second)
	defer lock.StartBackground(g, r.store, statsInto(&mine)).Close()
	time.Sleep(time.Second)
	if mine.Load() != nil || others.Load() == nil {
		t.Errorf("the former leader has %+v, the new one %+v", mine.Load(), others.Load())
	}
	if n := r.count(lock.EventNotLeader); n != 1 {
		t.Errorf("EventNotLeader was reported %d times, want 1", n)
	}
}

func testStatsOfSlowStore(t *testing.T, r *fixture) {
	g, s := r.slow(overHalf)
	var last atomic.Pointer[lock.Stats]
	o := statsInto(&last)
	for i := range 20 {
		o.RetryWindows[fmt.Sprint("scope", i)] = time.Minute
	}
	defer lock.StartBackground(g, slowCatalog{r.store, s}, o).Close()
	time.Sleep(5 * time.Minute)
	if last.Load() == nil || r.count(lock.EventBackgroundErr) > 0 {
		t.Errorf("%+v, after %d failures", last.Load(), r.count(lock.EventBackgroundErr))
	}
}

func testStatsOverOutage(t *testing.T, r *fixture) {
	f := &faultyStore{Store: r.store.Sibling()}
	g := r.gate(f)
	r.run(g, request("evt_1")).Settle(released)
	var last atomic.Pointer[lock.Stats]
	defer lock.StartBackground(g, &largeStore{Store: r.store, latency: 90 * time.Second}, statsInto(&last)).Close()
	whole := func(when string) {
		t.Helper()
		if got := last.Load(); got == nil || got.Unfinished["stripe"] != 1 {
			t.Fatalf("%s: %+v", when, got)
		}
	}
	time.Sleep(4 * time.Minute)
	f.set(failWrites)
	for r.count(lock.EventBackgroundErr) == 0 {
		time.Sleep(time.Second)
	}
	f.set(nil)
	for range 120 {
		whole("after one failed renewal")
		time.Sleep(time.Second)
	}
	f.set(failWrites)
	time.Sleep(2 * time.Minute)
	if last.Load() != nil {
		t.Error("statistics are still published although the leader lease has expired")
	}
	if r.count(lock.EventNotLeader) > 0 {
		t.Error("an outage was reported as EventNotLeader, which would suppress the purge alert")
	}
	f.set(nil)
	time.Sleep(4 * time.Minute)
	whole("after the outage")
}

func testScheduledIsNotUnfinished(t *testing.T, r *fixture) {
	g := r.gate()
	for id, onUnknown := range map[string]lock.UnknownPolicy{"retried": lock.RetryUnknown, "held": lock.HoldUnknown} {
		r.announce(g, id, true)
		r.startsAfter(0, g, with(r.asWorker(id), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = onUnknown })).Settle(serverError)
	}
	r.announce(g, "running", true)
	defer r.startsAfter(0, g, r.asWorker("running")).Settle(done(""))
	time.Sleep(2 * time.Minute)
	var last atomic.Pointer[lock.Stats]
	defer lock.StartBackground(g, r.store, statsInto(&last)).Close()
	time.Sleep(time.Second)
	if f := last.Load(); f.Unfinished["stripe"] != 1 || f.Claims[lock.ScopeState{Scope: "stripe", State: lock.StateUnknown}] != 2 {
		t.Errorf("%+v", f)
	}
}
