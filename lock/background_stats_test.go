package lock_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
)

// A slowCatalog takes as long for a listing as its store for a call.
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

// figuresInto are the options of a replica that holds its newest figures in last.
func figuresInto(last *atomic.Pointer[lock.Figures]) lock.BackgroundOptions {
	return lock.BackgroundOptions{
		Namespace: "shop", Lease: 30 * time.Second, RetryWindows: map[string]time.Duration{"stripe": time.Minute}, Figures: last.Store,
	}
}

func TestFigures(t *testing.T) {
	bubble(t, "a leader that is started anew and leads no more has none", testFiguresEndWithLead)
	bubble(t, "they are taken of many scopes in a slow store", testFiguresOfSlowStore)
	bubble(t, "they outlast a failed renewal, and are whole again after an outage", testFiguresOverOutage)
	bubble(t, "what an inbox will try again is not unfinished", testScheduledIsNotUnfinished)
}

func testFiguresEndWithLead(t *testing.T, r *rig) {
	var mine, others atomic.Pointer[lock.Figures]
	g := r.gate()
	before := lock.StartBackground(g, r.store, figuresInto(&mine))
	time.Sleep(time.Second)
	before.Close()
	if mine.Load() == nil {
		t.Error("a reload leaves a gap in the figures")
	}
	defer lock.StartBackground(r.gate(), r.store, figuresInto(&others)).Close()
	time.Sleep(time.Second)
	defer lock.StartBackground(g, r.store, figuresInto(&mine)).Close()
	time.Sleep(time.Second)
	if mine.Load() != nil || others.Load() == nil {
		t.Errorf("the former leader has %+v, the new one %+v", mine.Load(), others.Load())
	}
	if n := r.count(lock.EventOtherLeads); n != 1 {
		t.Errorf("it was told %d times that another leads", n)
	}
}

func testFiguresOfSlowStore(t *testing.T, r *rig) {
	g, s := r.slow(overHalf)
	var last atomic.Pointer[lock.Figures]
	o := figuresInto(&last)
	for i := range 20 {
		o.RetryWindows[fmt.Sprint("scope", i)] = time.Minute
	}
	defer lock.StartBackground(g, slowCatalog{r.store, s}, o).Close()
	time.Sleep(5 * time.Minute)
	if last.Load() == nil || r.count(lock.EventBackgroundErr) > 0 {
		t.Errorf("%+v, after %d failures", last.Load(), r.count(lock.EventBackgroundErr))
	}
}

func testFiguresOverOutage(t *testing.T, r *rig) {
	f := &faultyStore{Store: r.store.Sibling()}
	g := r.gate(f)
	r.run(g, ask("evt_1")).Settle(released)
	var last atomic.Pointer[lock.Figures]
	defer lock.StartBackground(g, &vastStore{Store: r.store, takes: 90 * time.Second}, figuresInto(&last)).Close()
	whole := func(when string) {
		t.Helper()
		if got := last.Load(); got == nil || got.Unfinished["stripe"] != 1 {
			t.Fatalf("%s: %+v", when, got)
		}
	}
	time.Sleep(4 * time.Minute)
	f.set(out)
	for r.count(lock.EventBackgroundErr) == 0 {
		time.Sleep(time.Second)
	}
	f.set(nil)
	for range 120 {
		whole("after one failed renewal")
		time.Sleep(time.Second)
	}
	f.set(out)
	time.Sleep(2 * time.Minute)
	if last.Load() != nil {
		t.Error("it has figures while another may lead")
	}
	if r.count(lock.EventOtherLeads) > 0 {
		t.Error("an outage passes for another's lead, and no alert tells that nobody purges")
	}
	f.set(nil)
	time.Sleep(4 * time.Minute)
	whole("after the outage")
}

func testScheduledIsNotUnfinished(t *testing.T, r *rig) {
	g := r.gate()
	for id, onUnknown := range map[string]lock.UnknownPolicy{"retried": lock.RetryUnknown, "held": lock.HoldUnknown} {
		r.announce(g, id, true)
		r.startsAfter(0, g, with(r.asWorker(id), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = onUnknown })).Settle(fiveOO)
	}
	r.announce(g, "running", true)
	defer r.startsAfter(0, g, r.asWorker("running")).Settle(done(""))
	time.Sleep(2 * time.Minute)
	var last atomic.Pointer[lock.Figures]
	defer lock.StartBackground(g, r.store, figuresInto(&last)).Close()
	time.Sleep(time.Second)
	if f := last.Load(); f.Unfinished["stripe"] != 1 || f.Claims[lock.ScopeState{Scope: "stripe", State: lock.StateUnknown}] != 2 {
		t.Errorf("%+v", f)
	}
}
