package sqllog_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func TestFindLateReplays(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, now := open(sqllog.Options{}), time.Now()
		prompt := entry(1, "prompt", now)
		late := entry(2, "late", now)
		late.Late = true
		old := entry(3, "old", now.Add(-48*time.Hour))
		old.Late = true
		observed := entry(4, "observed", now)
		observed.Late = true
		observed.Result = "observed"
		if err := s.Write(t.Context(), []deliverylog.Entry{prompt, late, old, observed}); err != nil {
			t.Fatal(err)
		}
		found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", LateReplays: true, Since: now.Add(-time.Hour), Limit: 10})
		if err != nil || len(found) != 1 || found[0].Text != "late" {
			t.Errorf("got %+v, %v; want only the recent late replay", found, err)
		}
	})
}

func TestLookup(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, now := open(sqllog.Options{}), time.Now()
		old := now.Add(-30 * 24 * time.Hour)
		entries := []deliverylog.Entry{entry(1, "plain", now), entry(2, "old", old), entry(3, "new", now), entry(4, "decided", now)}
		entries[1].Tags, entries[2].Tags = []string{"order=#4471", "customer=cus_1"}, []string{"order=4472", "customer=cus_1", "type=order.paid"}
		entries[1].Duplicate, entries[2].Duplicate, entries[3].Kind = false, false, deliverylog.KindDecision
		if err := errors.Join(s.Write(t.Context(), entries), s.Write(t.Context(), entries)); err != nil {
			t.Fatal(err)
		}
		finds := func(q deliverylog.Query, want ...string) {
			t.Helper()
			q.Namespace, q.Limit = "shop", 10
			found, err := s.Find(t.Context(), q)
			if err != nil || !slices.EqualFunc(found, want, func(e deliverylog.Entry, text string) bool { return e.Text == text }) {
				t.Errorf("Find(%+v) = %+v, %v; want %q", q, found, err, want)
			}
		}
		finds(deliverylog.Query{Decisions: true}, "decided")
		finds(deliverylog.Query{TagValue: "4471"}, "old")
		finds(deliverylog.Query{TagValue: "#4472"}, "new")
		finds(deliverylog.Query{TagValue: "cus_1"}, "old", "new")
		finds(deliverylog.Query{TagValue: "cus_1", Until: now.Add(-time.Hour)}, "old")
		finds(deliverylog.Query{TagValue: "order.paid"}) // types are not indexed

		// Delete two entries with Purge and Forget, and then write them again without tags.
		// A search by tag finds them only if their old tag rows were wrongly left behind.
		entries[1].Tags, entries[2].Tags = nil, nil
		_, err := s.Purge(t.Context(), "shop", now.Add(-time.Hour), 10)
		finds(deliverylog.Query{TagValue: "cus_1"}, "new")
		if err := errors.Join(err, s.Forget(t.Context(), entries[2].Key), s.Write(t.Context(), entries)); err != nil {
			t.Fatal(err)
		}
		finds(deliverylog.Query{TagValue: "cus_1"})
	})
}

func TestUntilQueryReadsFewRows(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, now := open(sqllog.Options{}), time.Now().Truncate(time.Second)
		entries := make([]deliverylog.Entry, 1000)
		for i := range entries {
			entries[i] = entry(1, "evt", now.Add(-time.Duration(i)*time.Hour))
			entries[i].ID = deliverylog.ID{byte(i >> 8), byte(i)}
		}
		if err := s.Write(t.Context(), entries); err != nil {
			t.Fatal(err)
		}
		before := s.RowsRead(t)
		found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", Until: entries[300].Last, Limit: 10})
		if err != nil {
			t.Fatal(err)
		}
		if read := s.RowsRead(t) - before; read > 100 {
			t.Errorf("Find read %d rows, want at most 100", read)
		}
		if len(found) != 10 {
			t.Fatalf("found %d entries, want 10", len(found))
		}
		if found[9].ID != entries[300].ID {
			t.Errorf("the last entry's ID = %v, want %v", found[9].ID, entries[300].ID)
		}
	})
}

func TestCommonTagFindsTheNewestEntries(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		// The first size exceeds the query's limit, and the second what the tag table is used for.
		s, now, written := open(sqllog.Options{}), time.Now().Truncate(time.Second), 0
		for _, size := range []int{100, 12_000} {
			var entries []deliverylog.Entry
			for ; written < size; written++ {
				e := entry(1, fmt.Sprint("evt_", written), now.Add(time.Duration(written)*time.Millisecond))
				e.ID = deliverylog.ID{byte(written >> 8), byte(written)}
				e.Tags = []string{"shop=main"}
				entries = append(entries, e)
			}
			for batch := range slices.Chunk(entries, 500) {
				if err := s.Write(t.Context(), batch); err != nil {
					t.Fatal(err)
				}
			}
			found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", TagValue: "main", Limit: 50})
			if err != nil || len(found) != 50 {
				t.Fatalf("Find returned %d entries, %v; want 50", len(found), err)
			}
			if got, want := found[0].Key, entries[len(entries)-50].Key; got != want {
				t.Errorf("of %d events, the results start at %s, want the newest 50", size, found[0].Text)
			}
		}
	})
}
