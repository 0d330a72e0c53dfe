package sqllog_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func decision(n int, key string, at time.Time) deliverylog.Entry {
	e := entry(n, key, at)
	e.Kind = deliverylog.KindDecision
	e.Result = "retry"
	e.Details = deliverylog.Details{Text: key, Who: "alice", Why: "the app was down"}
	return e
}

func write(t *testing.T, s *sqllog.Store, entries ...deliverylog.Entry) {
	t.Helper()
	if err := s.Write(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
}

// findInShop returns the entries of the namespace "shop" that match q.
func findInShop(t *testing.T, s *sqllog.Store, q deliverylog.Query) []deliverylog.Entry {
	t.Helper()
	q.Namespace = "shop"
	if q.Limit == 0 {
		q.Limit = 100_000
	}
	found, err := s.Find(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestForgetKeepsDecisionsWithoutTheKey(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s := open(sqllog.Options{Keyring: ring(t, "k1")})
		now := time.Now().UTC().Truncate(time.Microsecond)
		retry := decision(2, "evt_1", now)
		write(t, s, entry(1, "evt_1", now), retry)
		if err := s.Forget(t.Context(), retry.Key); err != nil {
			t.Fatal(err)
		}
		retry.Text = ""
		if got := findInShop(t, s, deliverylog.Query{}); !reflect.DeepEqual(got, []deliverylog.Entry{retry}) {
			t.Errorf("the log has %+v, want only %+v", got, retry)
		}
	})
}

func TestForgetWithoutTheEncryptionKeyKeepsDecisions(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s := open(sqllog.Options{Keyring: ring(t, "k1")})
		now := time.Now().UTC().Truncate(time.Microsecond)
		retry := decision(2, "evt_1", now)
		write(t, s, entry(1, "evt_1", now), retry)
		if err := open(sqllog.Options{}).Forget(t.Context(), retry.Key); !errors.Is(err, deliverylog.ErrUnreadable) {
			t.Errorf("Forget = %v, want ErrUnreadable", err)
		}
		if got := findInShop(t, s, deliverylog.Query{}); !reflect.DeepEqual(got, []deliverylog.Entry{retry}) {
			t.Errorf("the log has %+v, want only %+v", got, retry)
		}
	})
}

func TestDecisionsOfOneInstantArePaged(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, now := open(sqllog.Options{}), time.Now()
		for i := range 7 {
			write(t, s, decision(i, fmt.Sprint(i), now.Add(time.Duration(i/5)*time.Second)))
		}
		var got []string
		q := deliverylog.Query{Decisions: true, Limit: 1}
		for page := findInShop(t, s, q); len(page) > 0 && len(got) < 10; page = findInShop(t, s, q) {
			got = append(got, page[0].Text)
			q.Until = page[0].Last
			q.Below = page[0].ID
		}
		if want := []string{"6", "5", "4", "3", "2", "1", "0"}; !slices.Equal(got, want) {
			t.Errorf("the pages are %v, want %v", got, want)
		}
	})
}

func TestSkippedEventsAreSelectedApartFromDecisions(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, now := open(sqllog.Options{}), time.Now().UTC().Truncate(time.Microsecond)
		retry, skipped := decision(2, "evt_1", now), decision(3, "evt_1", now)
		skipped.Kind = deliverylog.KindSkipped
		write(t, s, entry(1, "evt_1", now), retry, skipped)
		if got := findInShop(t, s, deliverylog.Query{Decisions: true}); !reflect.DeepEqual(got, []deliverylog.Entry{retry}) {
			t.Errorf("the decisions are %+v, want only %+v", got, retry)
		}
		if got := findInShop(t, s, deliverylog.Query{Skipped: true}); !reflect.DeepEqual(got, []deliverylog.Entry{skipped}) {
			t.Errorf("the skipped events are %+v, want only %+v", got, skipped)
		}
	})
}

func smallLog(t *testing.T) *sqllog.Store {
	return must(t)(sqllog.SQLite(filepath.Join(t.TempDir(), "deliveries.db"), sqllog.Options{MaxSize: 256 << 10}))
}

// flood writes several times what a [smallLog] can contain, with the numbers 1 to 2,000.
func flood(t *testing.T, s *sqllog.Store, newEntry func(int, string, time.Time) deliverylog.Entry) {
	t.Helper()
	began := time.Now()
	var entries []deliverylog.Entry
	for n := 1; n <= 2000; n++ {
		entries = append(entries, newEntry(n, fmt.Sprint("evt_", n), began.Add(time.Duration(n)*time.Millisecond)))
	}
	write(t, s, entries...)
}

func TestDeliveriesAreEvictedBeforeDecisions(t *testing.T) {
	s := smallLog(t)
	write(t, s, decision(0, "decided", time.Now().Add(-24*time.Hour)))
	flood(t, s, entry)
	found := findInShop(t, s, deliverylog.Query{})
	if found[0].Text != "decided" || found[1].Text == "evt_1" {
		t.Errorf("the oldest entries are %s and %s, want the decision and a later delivery", found[0].Text, found[1].Text)
	}
}

func TestLogThatIsFullOfDecisionsAcceptsMore(t *testing.T) {
	s := smallLog(t)
	flood(t, s, decision)
	found := findInShop(t, s, deliverylog.Query{})
	if oldest, newest := found[0].Text, found[len(found)-1].Text; oldest == "evt_1" || newest != "evt_2000" {
		t.Errorf("the log has %s to %s, want the newest decisions", oldest, newest)
	}
}

func TestLatePageOfDecisionsReadsFewRows(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, now := open(sqllog.Options{}), time.Now().Truncate(time.Second)
		entries := make([]deliverylog.Entry, 3000)
		for i := range entries {
			entries[i] = decision(i, fmt.Sprint(i), now.Add(-time.Duration(i)*time.Second))
		}
		write(t, s, entries...)
		for _, at := range []int{500, 1500, 2500} {
			before := s.RowsRead(t)
			page := findInShop(t, s, deliverylog.Query{Decisions: true, Until: entries[at].Last, Below: entries[at].ID, Limit: 10})
			if read := s.RowsRead(t) - before; read > 100 {
				t.Errorf("the page after decision %d read %d rows, want at most 100", at, read)
			}
			if len(page) != 10 || page[9].ID != entries[at+1].ID {
				t.Errorf("the page after decision %d has %d entries, want the next 10", at, len(page))
			}
		}
	})
}
