package janitor_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/janitor"
)

// Short names for the parts of package gatetest that these tests use.
type fixture = gatetest.Fixture

var (
	runInFakeTime = gatetest.InFakeTime
	request       = gatetest.Request
	with          = gatetest.With
	done          = gatetest.Done
	broken        = gatetest.Broken
)

// A countingCatalog counts the purge steps, and the sweeps that find an expired lease.
type countingCatalog struct {
	lock.Catalog
	purges, sweeps atomic.Int64
}

func (c *countingCatalog) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	c.purges.Add(1)
	return c.Catalog.Purge(ctx, namespace, limit)
}

func (c *countingCatalog) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	records, err := c.Catalog.List(ctx, f, after, limit)
	if f.LeaseExpired && len(records) > 0 {
		c.sweeps.Add(1)
	}
	return records, err
}

func TestJanitor(t *testing.T) {
	runInFakeTime(t, "one replica sweeps expired leases", testSweepFindsExpiredLeases)
	runInFakeTime(t, "another replica takes over when the leader hangs or closes", testLeadIsTakenOverWhenItsReplicaStops)
	runInFakeTime(t, "only expired records are purged, in batches", testPurgeInBatches)
	runInFakeTime(t, "failures are reported and retried", testFailureIsReported)
	runInFakeTime(t, "the leader detects that the store was emptied", testStoreIsEmptied)
	runInFakeTime(t, "a leader's lease in a newer format is not modified", testNewerLease)
}

func testSweepFindsExpiredLeases(t *testing.T, f *fixture) {
	g := f.Gate()
	f.Run(g, with(request("evt_1"), func(req *lock.Request, p *lock.Policy) {
		p.KeepRequest = true
		req.Request = func() []byte { return []byte("kept") }
	})).Suspend()
	f.Run(g, request("evt_2")).Suspend()
	catalog := &countingCatalog{Catalog: f.Store}
	var all []*janitor.Janitor
	for range 3 {
		all = append(all, janitor.Start(f.Gate(), catalog, janitor.Options{Namespace: "shop", Lease: 3 * time.Second}))
	}
	time.Sleep(5 * time.Second)
	for _, id := range []string{"evt_1", "evt_2"} {
		if rec := f.Record(id); rec.State != lock.StateUnknown || rec.Cause != lock.CauseExpired {
			t.Errorf("%s has unexpected state %s", id, rec.State)
		}
	}
	if rec := f.Record("evt_1"); rec.Request == nil {
		t.Error("the stored request was lost")
	}
	if n := catalog.sweeps.Load(); n != 1 {
		t.Errorf("%d sweeps found expired leases, want 1", n)
	}
	if n := f.Count(lock.EventLeaseExpired); n != 2 {
		t.Errorf("got %d expired leases, want 2", n)
	}
	for _, j := range all {
		j.Close()
	}
}

func testLeadIsTakenOverWhenItsReplicaStops(t *testing.T, f *fixture) {
	// Only the leader purges, once in each round.
	start := func(g *lock.Gate) (*janitor.Janitor, *atomic.Int64) {
		catalog := &countingCatalog{Catalog: f.Store}
		return janitor.Start(g, catalog, janitor.Options{Namespace: "shop", Lease: 3 * time.Second}), &catalog.purges
	}
	dead := f.Freezable()
	x, first := start(dead.Gate)
	time.Sleep(10 * time.Second)
	y, second := start(f.Gate())
	time.Sleep(10 * time.Second)
	if first.Load() < 5 || second.Load() != 0 {
		t.Errorf("the leader purged %d times and the other replica %d times", first.Load(), second.Load())
	}
	dead.Freeze()
	time.Sleep(6 * time.Second)
	if second.Load() == 0 {
		t.Error("no replica took over")
	}
	dead.Thaw()
	synctest.Wait() // let the old leader notice the takeover
	before := first.Load()
	time.Sleep(5 * time.Second)
	if first.Load() != before {
		t.Error("two replicas lead")
	}
	x.Close()
	y.Close()
	z, third := start(f.Gate())
	time.Sleep(10 * time.Millisecond)
	if third.Load() != 1 {
		t.Error("Close did not release the leader lease")
	}
	z.Close()
}

func testPurgeInBatches(t *testing.T, f *fixture) {
	g := f.Gate()
	for i := range 25 {
		f.Run(g, request(string(rune('a'+i)))).Settle(done(""))
	}
	f.Run(g, request("unknown")).Settle(broken)
	time.Sleep(time.Hour)
	f.Run(g, request("young")).Settle(done(""))
	held := f.Run(g, request("running"))
	var steps []int
	j := janitor.Start(g, f.Store, janitor.Options{Namespace: "shop", PurgeBatch: 10, Purged: func(n int) { steps = append(steps, n) }})
	time.Sleep(time.Second)
	j.Close()
	counts, err := f.Store.Count(context.Background(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	for state, want := range map[lock.State]int{lock.StateDone: 1, lock.StateUnknown: 1, lock.StateRunning: 1} {
		if got := counts.Claims[lock.ScopeState{Scope: "stripe", State: state}]; got != want {
			t.Errorf("%d %s, want %d", got, state, want)
		}
	}
	if len(steps) < 3 || slices.Max(steps) > 10 {
		t.Errorf("purged in steps of %v", steps)
	}
	held.Settle(done(""))
}

func testFailureIsReported(t *testing.T, f *fixture) {
	faulty := &gatetest.FaultyStore{Store: f.Store.Sibling()}
	faulty.Set(gatetest.FailWrites)
	g := f.Gate(faulty)
	var failed atomic.Bool
	j := janitor.Start(g, f.Store, janitor.Options{Namespace: "shop", Lease: 3 * time.Second, Failed: func(error) { failed.Store(true) }})
	time.Sleep(10 * time.Second)
	if !failed.Load() {
		t.Error("the failure was not reported")
	}
	faulty.Set(nil)
	f.Run(f.Gate(), request("evt_1")).Suspend()
	time.Sleep(10 * time.Second)
	if rec := f.Record("evt_1"); rec.State != lock.StateUnknown {
		t.Errorf("unexpected state %s", rec.State)
	}
	j.Close()
}

var leaseKey = lock.KeyOf("shop", document.Shared, "janitor")

func testStoreIsEmptied(t *testing.T, f *fixture) {
	var reports atomic.Int64
	defer janitor.Start(f.Gate(), f.Store, janitor.Options{Namespace: "shop", StoreLost: func() { reports.Add(1) }}).Close()
	time.Sleep(time.Minute)
	synctest.Wait()
	if n := reports.Load(); n != 0 {
		t.Errorf("got %d reports before any loss", n)
	}
	f.Store.Remove(leaseKey)
	time.Sleep(30 * time.Second)
	if n := reports.Load(); n != 1 {
		t.Errorf("got %d reports, want 1", n)
	}
}

func testNewerLease(t *testing.T, f *fixture) {
	g := f.Gate()
	runFor := func(d time.Duration) (purges int64) {
		catalog := &countingCatalog{Catalog: f.Store}
		j := janitor.Start(g, catalog, janitor.Options{Namespace: "shop", Lease: 3 * time.Second})
		time.Sleep(d)
		j.Close()
		return catalog.purges.Load()
	}
	runFor(10 * time.Second)
	f.Store.Upgrade()
	before, err := g.Client().Get(t.Context(), leaseKey)
	if err != nil || !before.Newer() {
		t.Fatalf("the leader's lease = %+v, %v; want a record in a newer format", before, err)
	}
	if runFor(time.Minute) > 0 {
		t.Error("the replica did the leader's work")
	}
	if after, err := g.Client().Get(t.Context(), leaseKey); err != nil || after.Version != before.Version {
		t.Errorf("the leader's lease = %+v, %v; want it unchanged", after, err)
	}
}
