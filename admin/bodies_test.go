package admin_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A readMeter records the largest number of claims that one call has read.
type readMeter struct {
	lock.Store
	largest int
}

func (m *readMeter) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	m.largest = max(m.largest, len(keys))
	return m.Store.Read(ctx, keys)
}

// newMeteredService returns a service with 30 held events that have a stored request and have run twice.
func newMeteredService(t *testing.T) (*admin.Service, *readMeter, []admin.Ref) {
	t.Helper()
	svc, store, put := newService(t)
	var entries []deliverylog.Entry
	var refs []admin.Ref
	for i := range 30 {
		text := "evt_" + strconv.Itoa(i)
		key := lock.KeyOf("shop", "stripe", text)
		put("stripe", text, lock.StateUnknown, func(r *lock.Record) { r.Request = []byte("request") })
		for run := range 2 {
			at := time.Now().Add(-time.Duration(2*i+run+1) * time.Second)
			entries = append(entries, deliverylog.Entry{
				ID: deliverylog.ID{1, byte(i), byte(run)}, Key: key, First: at, Last: at, Count: 1, Result: "observed",
				Details: deliverylog.Details{NoClaim: true},
			})
		}
		refs = append(refs, admin.Ref{Scope: "stripe", Digest: key.Digest})
	}
	if err := svc.DeliveryLog.Write(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
	meter := &readMeter{Store: store}
	svc.Store = meter
	return svc, meter, refs
}

func TestSearchReadsOnlyAFewBodiesAtATime(t *testing.T) {
	for name, q := range map[string]admin.Query{
		"recent":    {Recent: true, Limit: 100},
		"by result": {Result: "observed", Limit: 100},
		"export":    {Limit: 100},
		"sorted":    {Sorted: true, Limit: 100},
	} {
		svc, meter, _ := newMeteredService(t)
		page := find(t, svc, q)
		if len(page.Events) != 30 || !page.Events[0].RequestStored {
			t.Errorf("%s: got %d events, want 30 that have a stored request", name, len(page.Events))
		}
		if meter.largest > 8 {
			t.Errorf("%s: one call read %d claims, want at most 8", name, meter.largest)
		}
	}
}
