package admin_test

import (
	"context"
	"fmt"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// indexesOnly fails the test on any query that reads the whole store.
type indexesOnly struct {
	lock.Catalog
	t *testing.T
}

func (i indexesOnly) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	if f.State == lock.StateNone || f.State == lock.StateDone {
		i.t.Errorf("List(%+v) reads the whole store", f)
	}
	return i.Catalog.List(ctx, f, after, limit)
}

func (i indexesOnly) Count(context.Context, string) (lock.Counts, error) {
	i.t.Error("Count reads the whole store")
	return lock.Counts{}, nil
}

// The status command shows the stats, and must stay fast however many events are done.
func TestStatsDoNotReadTheWholeStore(t *testing.T) {
	svc, _, put := newService(t)
	put("stripe", "evt_1", lock.StateDone)
	svc.Catalog = indexesOnly{svc.Catalog, t}
	if _, err := svc.Stats(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
}

type countingLog struct {
	deliverylog.Store
	queries int
}

func (l *countingLog) Find(ctx context.Context, q deliverylog.Query) ([]deliverylog.Entry, error) {
	l.queries++
	return l.Store.Find(ctx, q)
}

func TestListingDoesNotQueryDeliveryLogForEachEvent(t *testing.T) {
	svc, _, put := newService(t)
	log := &countingLog{Store: svc.DeliveryLog}
	svc.DeliveryLog = log
	deliveries := map[string]int{"stripe": 2, "github": 3}
	var entries []deliverylog.Entry
	for scope, n := range deliveries {
		for i := range 25 {
			put(scope, fmt.Sprint("evt_", i), lock.StateDone)
			e := deliverylog.NewDecision(deliverylog.Entry{Key: lock.KeyOf("shop", scope, fmt.Sprint("evt_", i))})
			e.Kind, e.Count = deliverylog.KindDelivery, n
			entries = append(entries, e)
		}
	}
	if err := log.Write(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
	page, err := svc.Find(t.Context(), admin.Query{Limit: 50})
	if err != nil {
		t.Fatal(err)
	}
	if got := len(page.Events); got != 50 {
		t.Errorf("number of events = %v, want 50", got)
	}
	if log.queries != 2 {
		t.Errorf("number of queries = %v, want one for the events' entries and one for events without a claim", log.queries)
	}
	for _, e := range page.Events {
		if e.Deliveries != deliveries[e.Scope] {
			t.Errorf("%s of %s has %d deliveries, want %d", e.Key, e.Scope, e.Deliveries, deliveries[e.Scope])
		}
	}
}
