package sqllog_test

import (
	"fmt"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

// newSource returns a log in a new file, and a second Store that only reads it and has no keys.
func newSource(t *testing.T, o sqllog.Options) (writer, reader *sqllog.Store) {
	path := filepath.Join(t.TempDir(), "oncegate-deliveries.db")
	return must(t)(sqllog.SQLite(path, o)), must(t)(sqllog.ReadOnlySQLite(path))
}

func copyShop(t *testing.T, target, source *sqllog.Store) (done, total int) {
	t.Helper()
	if err := target.CopyFrom(t.Context(), source, "shop", func(d, n int) { done, total = d, n }); err != nil {
		t.Fatal(err)
	}
	return done, total
}

func TestCopyCarriesEntriesAndTags(t *testing.T) {
	const deliveries = 1100 // more than one page
	encrypted := sqllog.Options{Keyring: ring(t, "k1")}
	writer, source := newSource(t, encrypted)
	began := time.Now().Add(-deliveries * time.Minute)
	foreign := entry(deliveries+1, "evt_0", began)
	foreign.Key.Namespace = "other"
	entries := []deliverylog.Entry{foreign, decision(deliveries, "evt_0", time.Now())}
	for n := range deliveries {
		e := entry(n, fmt.Sprint("evt_", n), began.Add(time.Duration(n)*time.Minute))
		e.Tags = []string{fmt.Sprint("order=", n)}
		entries = append(entries, e)
	}
	write(t, writer, entries...)

	onStores(t, func(t *testing.T, open opener) {
		target := open(encrypted)
		if done, total := copyShop(t, target, source); done != deliveries+1 || total != done {
			t.Errorf("the progress ended at %d of %d, want %d", done, total, deliveries+1)
		}
		for _, q := range []deliverylog.Query{{}, {Decisions: true}, {TagValue: "0"}, {TagValue: "1099"}, {Digest: foreign.Key.Digest}} {
			got, want := findInShop(t, target, q), findInShop(t, writer, q)
			if len(want) == 0 || !reflect.DeepEqual(got, want) {
				t.Errorf("%+v finds %d entries that differ from the source's %d", q, len(got), len(want))
			}
		}
		if found, err := target.Find(t.Context(), deliverylog.Query{Namespace: "other", Limit: 1}); len(found) > 0 || err != nil {
			t.Errorf("the other namespace has %+v, %v; want nothing", found, err)
		}
	})
}

func TestRepeatedCopyReplacesNothing(t *testing.T) {
	writer, source := newSource(t, sqllog.Options{})
	e := entry(1, "evt_1", time.Now().UTC().Truncate(time.Microsecond))
	write(t, writer, e)
	e.Detail = ""
	onStores(t, func(t *testing.T, open opener) {
		target := open(sqllog.Options{})
		copyShop(t, target, source)
		write(t, target, e)
		copyShop(t, target, source)
		if got := findInShop(t, target, deliverylog.Query{}); !reflect.DeepEqual(got, []deliverylog.Entry{e}) {
			t.Errorf("the target has %+v, want %+v", got, e)
		}
	})
}

func TestCopyEncryptsPlainDetails(t *testing.T) {
	writer, source := newSource(t, sqllog.Options{})
	write(t, writer, entry(1, "evt_1", time.Now()))
	onStores(t, func(t *testing.T, open opener) {
		target := open(sqllog.Options{Keyring: ring(t, "k1")})
		copyShop(t, target, source)
		if got := findInShop(t, target, deliverylog.Query{})[0]; got.Text != "evt_1" {
			t.Errorf("with the key, the details are %+v, want those of evt_1", got.Details)
		}
		if got := findInShop(t, open(sqllog.Options{}), deliverylog.Query{})[0]; !got.Unreadable {
			t.Errorf("without the key, the details are %+v, want them unreadable", got.Details)
		}
	})
}

func TestCopyIntoSmallerLogKeepsDecisionsAndNewestEntries(t *testing.T) {
	writer, source := newSource(t, sqllog.Options{})
	write(t, writer, decision(0, "decided", time.Now().Add(-24*time.Hour)))
	flood(t, writer, entry)
	target := smallLog(t)
	copyShop(t, target, source)
	found := findInShop(t, target, deliverylog.Query{})
	if oldest, newest := found[0].Text, found[len(found)-1].Text; oldest != "decided" || newest != "evt_2000" {
		t.Errorf("the target has %s to %s, want the decision and the newest deliveries", oldest, newest)
	}
}
