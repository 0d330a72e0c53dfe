package admin_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// newPartlyLoggedService returns a service with three done events. The delivery log lacks the
// newest, and has only attempts for the one before.
func newPartlyLoggedService(t *testing.T, attempts int) *admin.Service {
	svc, store, put := newService(t)
	for _, key := range []string{"delivered", "retried", "unlogged"} {
		put("stripe", key, lock.StateDone, tagged("order=88"))
		store.Advance(time.Minute)
	}
	at := time.Now().Add(-time.Hour)
	entries := []deliverylog.Entry{{Key: lock.KeyOf("shop", "stripe", "delivered"), First: at, Last: at}}
	for i := range attempts {
		at = at.Add(time.Second)
		entries = append(entries, deliverylog.Entry{
			ID: deliverylog.ID{1, byte(i), byte(i >> 8)}, Key: lock.KeyOf("shop", "stripe", "retried"), Kind: deliverylog.KindAttempt, First: at, Last: at,
		})
	}
	if err := svc.DeliveryLog.Write(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
	return svc
}

func TestPreferLogAvoidsAScan(t *testing.T) {
	svc := newPartlyLoggedService(t, 400) // more than one read returns
	svc.Catalog = indexesOnly{svc.Catalog, t}
	page := find(t, svc, admin.Query{PreferLog: true, Sorted: true, Limit: 9})
	if got, want := inOrder(page), []string{"retried", "delivered"}; !slices.Equal(got, want) {
		t.Errorf("events = %v, want %v", got, want)
	}
	if !page.FromLog {
		t.Error("the page does not report that it comes from the delivery log")
	}
	if page.More {
		t.Error("the page reports more events, want none")
	}
}

// A blankLog finds no entries, and returns err.
type blankLog struct {
	deliverylog.Store
	err error
}

func (l blankLog) Find(context.Context, deliverylog.Query) ([]deliverylog.Entry, error) {
	return nil, l.err
}

func TestPreferLogScansIfTheLogIsNotEnough(t *testing.T) {
	onRedis := func() *config.Config { return &config.Config{Store: config.Store{Kind: "redis"}} }
	for name, change := range map[string]func(*admin.Service, *admin.Query){
		"a tag":                  func(_ *admin.Service, q *admin.Query) { q.Tag = "order=88" },
		"a scope":                func(_ *admin.Service, q *admin.Query) { q.Scope = "stripe" },
		"a time":                 func(_ *admin.Service, q *admin.Query) { q.SeenWithin = time.Hour },
		"no log":                 func(svc *admin.Service, _ *admin.Query) { svc.DeliveryLog = nil },
		"an empty log":           func(svc *admin.Service, _ *admin.Query) { svc.DeliveryLog = blankLog{} },
		"an unreadable log":      func(svc *admin.Service, _ *admin.Query) { svc.DeliveryLog = blankLog{err: lock.ErrUnavailable} },
		"a log for each replica": func(svc *admin.Service, _ *admin.Query) { svc.Config = onRedis },
	} {
		t.Run(name, func(t *testing.T) {
			svc := newPartlyLoggedService(t, 1)
			q := admin.Query{PreferLog: true, Sorted: true, Limit: 9}
			change(svc, &q)
			page := find(t, svc, q)
			if got, want := inOrder(page), []string{"unlogged", "retried", "delivered"}; !slices.Equal(got, want) {
				t.Errorf("events = %v, want %v", got, want)
			}
			if page.FromLog {
				t.Error("the page claims to come from the delivery log")
			}
		})
	}
}

func TestShortListReadsFewClaims(t *testing.T) {
	svc, store, put := newService(t)
	var entries []deliverylog.Entry
	for i := range 100 {
		key := "evt_" + strconv.Itoa(i)
		put("stripe", key, lock.StateDone)
		at := time.Now().Add(-time.Duration(i+1) * time.Second)
		entries = append(entries, deliverylog.Entry{ID: deliverylog.ID{1, byte(i)}, Key: lock.KeyOf("shop", "stripe", key), First: at, Last: at})
	}
	if err := svc.DeliveryLog.Write(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
	counter := &claimCounter{Store: store}
	svc.Store = counter
	page := find(t, svc, admin.Query{Recent: true, Limit: 8})
	if len(page.Events) != 8 || counter.read != 8 {
		t.Errorf("the list has %d events and reads %d claims, want 8 of each", len(page.Events), counter.read)
	}
}
