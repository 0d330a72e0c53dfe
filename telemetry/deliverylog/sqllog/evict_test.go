package sqllog_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

// When the file reaches MaxSize, new entries replace the oldest ones.
func TestOldestEntriesAreEvicted(t *testing.T) {
	const (
		limit = 512 << 10
		batch = 125
	)
	path := filepath.Join(t.TempDir(), "deliveries.db")
	s := must(t)(sqllog.SQLite(path, sqllog.Options{MaxSize: limit}))
	began := time.Now().UTC().Truncate(time.Microsecond)
	n := 0
	for range 40 { // about four times the file's capacity
		var entries []deliverylog.Entry
		for range batch {
			e := entry(0, fmt.Sprint("evt_", n), began.Add(time.Duration(n)*time.Millisecond))
			if _, err := rand.Read(e.ID[:]); err != nil {
				t.Fatal(err)
			}
			entries = append(entries, e)
			n++
		}
		if err := s.Write(t.Context(), entries); err != nil {
			t.Fatalf("after %d entries: %v", n, err)
		}
	}
	found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", Limit: n})
	if err != nil {
		t.Fatal(err)
	}
	kept := map[string]bool{}
	for _, e := range found {
		kept[e.Details.Text] = true
	}
	t.Logf("%d of %d entries are kept", len(found), n)
	if len(found) < n/10 || len(found) > n/2 {
		t.Errorf("%d of %d entries are kept", len(found), n)
	}
	// The remaining entries must be exactly the newest ones.
	for i := n - len(found); i < n; i++ {
		if !kept[fmt.Sprint("evt_", i)] {
			t.Fatalf("evt_%d was evicted before older entries", i)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Size() > limit {
		t.Errorf("the file has %d bytes, want at most %d (error: %v)", info.Size(), limit, err)
	}
}
