package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// many is more events than a search fetches, sorts or counts at a time.
const many = 2200

// allPages follows a query's cursors, and returns how often each key was listed.
func allPages(t *testing.T, svc *admin.Service, q admin.Query) map[string]int {
	t.Helper()
	listed := map[string]int{}
	for {
		page := find(t, svc, q)
		for _, key := range inOrder(page) {
			listed[key]++
		}
		if page.More != (page.Next != "") {
			t.Fatalf("More = %v, but Next = %q", page.More, page.Next)
		}
		if !page.More {
			return listed
		}
		q.After = page.Next
	}
}

func wantEachOnce(t *testing.T, listed map[string]int, want int) {
	t.Helper()
	if len(listed) != want {
		t.Errorf("the pages have %d events, want %d", len(listed), want)
	}
	for key, n := range listed {
		if n != 1 {
			t.Fatalf("%s was listed %d times, want once", key, n)
		}
	}
}

func TestScanListsEveryMatchOnce(t *testing.T) {
	svc, store, put := newService(t)
	svc.DeliveryLog = nil
	svc.Scopes = func() []admin.Scope {
		return []admin.Scope{{Name: "stripe", RetryWindow: time.Hour, Attempts: 2, Tags: []string{"shop"}}}
	}
	// The rare events are the oldest, and the store cannot tell them from the others.
	put("stripe", "held", lock.StateUnknown, func(r *lock.Record) { r.NoResponses, r.Unknowns = 2, 2 })
	put("stripe", "twice", lock.StateDone, func(r *lock.Record) { r.Attempt, r.Flags = 2, lock.FlagMayHaveRun })
	store.Advance(time.Minute)
	for i := range many {
		put("stripe", fmt.Sprint("unknown_", i), lock.StateUnknown)
		put("stripe", fmt.Sprint("done_", i), lock.StateDone, tagged("shop=done"))
	}
	for _, c := range []struct {
		name string
		q    admin.Query
		want int
	}{
		{"all", admin.Query{}, 2*many + 2},
		{"unfinished", admin.Query{Status: "unknown,held"}, many + 1},
		{"finished and unfinished", admin.Query{Status: "done,held"}, many + 2},
		{"by tag", admin.Query{Tag: "shop=done"}, many},
		{"by text in both key and tag", admin.Query{Text: "done"}, many},
		{"by effect", admin.Query{MayHaveEffect: "yes"}, many + 1},
		{"one that needs attention", admin.Query{NeedsAttention: true}, 1},
		{"one that ran twice", admin.Query{MayHaveEffect: admin.EffectTwice}, 1},
	} {
		for _, sorted := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, ", sorted=", sorted), func(t *testing.T) {
				c.q.Sorted = sorted
				c.q.Limit = 1500
				wantEachOnce(t, allPages(t, svc, c.q), c.want)
			})
		}
	}
	t.Run("a partial count says so", func(t *testing.T) {
		page := find(t, svc, admin.Query{Status: "unknown", Sorted: true, Limit: 1})
		if !page.Totals.AtLeast || !page.Unsorted {
			t.Errorf("AtLeast = %v and Unsorted = %v, want both", page.Totals.AtLeast, page.Unsorted)
		}
	})
	t.Run("export", func(t *testing.T) { wantExport(t, svc, admin.Query{Sorted: true}, 2*many+2) })
}

func wantExport(t *testing.T, svc *admin.Service, q admin.Query, want int) {
	t.Helper()
	var file strings.Builder
	if err := admin.Export(&file, q, func(q admin.Query) (admin.Page, error) { return svc.Find(t.Context(), q) }); err != nil {
		t.Fatal(err)
	}
	if got := strings.Count(file.String(), "\nstripe,"); got != want {
		t.Errorf("the export has %d events, want %d", got, want)
	}
}

func TestListThatOutgrowsSortingMissesNothing(t *testing.T) {
	svc, _, put := newService(t)
	svc.DeliveryLog = nil
	q := admin.Query{Status: "failed", Sorted: true, Limit: 1000}
	for i := range many {
		put("stripe", fmt.Sprint("evt_", i), lock.StateReleased)
		if i == 1500 {
			q.After = find(t, svc, q).Next
		}
	}
	wantEachOnce(t, allPages(t, svc, q), many)
}

// endlessStore has more done events than can be sorted, and none of them matches a search.
type endlessStore struct{ lock.Catalog }

func (endlessStore) List(_ context.Context, _ lock.Filter, _ lock.Cursor, limit int) ([]lock.Record, error) {
	return make([]lock.Record, limit), nil
}

func TestSortedListFailsRatherThanEndEarly(t *testing.T) {
	svc, _, _ := newService(t)
	svc.Catalog = endlessStore{}
	if _, err := svc.Find(t.Context(), admin.Query{Status: "done", Sorted: true, Limit: 9}); !errors.Is(err, admin.ErrQuery) {
		t.Errorf("err = %v, want ErrQuery", err)
	}
}

func TestLogSearchListsEveryMatchOnce(t *testing.T) {
	const logged = 2500
	svc, _, put := newService(t)
	svc.Scopes = func() []admin.Scope { return []admin.Scope{{Name: "stripe", Tags: []string{"customer"}}} }
	svc.Catalog = indexesOnly{svc.Catalog, t}
	var entries []deliverylog.Entry
	now := time.Now()
	for i := range logged {
		// Batches of 700 events share a time, which is more than one query returns.
		key, at := fmt.Sprint("evt_", i), now.Add(-time.Duration(i/700)*30*time.Hour)
		e := deliverylog.Entry{
			ID: deliverylog.ID{byte(i >> 8), byte(i)}, Key: lock.KeyOf("shop", "stripe", key), First: at, Last: at,
			Result: "observed", Details: deliverylog.Details{Text: key},
		}
		if i%5 == 0 {
			e.Result = "fresh"
			e.Tags = []string{"customer=cus_1"}
			put("stripe", key, lock.StateDone, tagged(e.Tags...))
		}
		entries = append(entries, e)
	}
	// A duplicate of an observed event, on another page of the export.
	repeat := entries[logged-1]
	repeat.ID = deliverylog.ID{0xff}
	repeat.Last = now
	repeat.Duplicate = true
	for batch := range slices.Chunk(append(entries, repeat), 500) {
		if err := svc.DeliveryLog.Write(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name string
		q    admin.Query
		want int
	}{
		{"recent", admin.Query{Recent: true, Limit: 450}, logged},
		{"by result", admin.Query{Result: "fresh", Limit: 140}, logged / 5},
		{"by tag", admin.Query{Recent: true, Text: "cus_1", Limit: 140}, logged / 5},
		{"by part of an old key", admin.Query{Recent: true, Text: "_2499", Limit: 50}, 1},
	} {
		t.Run(c.name, func(t *testing.T) { wantEachOnce(t, allPages(t, svc, c.q), c.want) })
	}
	t.Run("a search by result fills its page", func(t *testing.T) {
		if got := inOrder(find(t, svc, admin.Query{Result: "observed", Text: "_2498", Limit: 1})); len(got) != 1 {
			t.Errorf("found %v, want the old event", got)
		}
	})
	t.Run("export", func(t *testing.T) { wantExport(t, svc, admin.Query{Result: "observed"}, logged/5*4) })
}

// logDelivery adds a delivery to the log. If it has tags, it is the event's first.
func logDelivery(t *testing.T, svc *admin.Service, key, result string, tags ...string) {
	t.Helper()
	e := deliverylog.Entry{Key: lock.KeyOf("shop", "stripe", key), First: time.Now(), Result: result, Tags: tags}
	e.Last = e.First
	copy(e.ID[:], e.Key.Digest[:])
	if err := svc.DeliveryLog.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
		t.Fatal(err)
	}
}

func TestSearchByResultFindsEventsThatTheTagIndexLacks(t *testing.T) {
	svc, _, put := newService(t)
	svc.Scopes = func() []admin.Scope { return []admin.Scope{{Name: "stripe", Tags: []string{"order"}}} }
	put("stripe", "indexed", lock.StateDone, tagged("order=4471"))
	logDelivery(t, svc, "indexed", "mismatch", "order=4471")
	put("stripe", "first_delivery_expired", lock.StateDone, tagged("order=4471"))
	logDelivery(t, svc, "first_delivery_expired", "mismatch")
	put("stripe", "evt_4471", lock.StateDone)
	logDelivery(t, svc, "evt_4471", "mismatch")

	wantExport(t, svc, admin.Query{Result: "mismatch", Tag: "order=4471"}, 2)
	wantExport(t, svc, admin.Query{Result: "mismatch", Text: "4471"}, 3)
}

func TestRecentSearchListsUnfinishedEventsOnce(t *testing.T) {
	svc, _, put := newService(t)
	for i := range 3 {
		failed, done := fmt.Sprint("evt_failed_", i), fmt.Sprint("evt_done_", i)
		put("stripe", failed, lock.StateReleased)
		logDelivery(t, svc, failed, "fresh")
		put("stripe", done, lock.StateDone)
		logDelivery(t, svc, done, "fresh")
	}
	put("stripe", "evt_not_logged", lock.StateReleased)

	for limit := 1; limit <= 5; limit++ {
		wantEachOnce(t, allPages(t, svc, admin.Query{Recent: true, Text: "evt", Limit: limit}), 7)
	}
}
