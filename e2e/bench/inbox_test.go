//go:build integration

package bench

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

// An inboxFixture is oncegate with two inbox routes, plus direct access to its store. The
// route "now" delivers immediately, and "later" keeps its events, because its app is down.
type inboxFixture struct {
	*gate
	store storetest.Store
	row   lock.Record // a real pending record, used as a template
}

var inboxStores = []string{"SQLite", "PostgreSQL", "MariaDB", "Redis"}

func inboxRoute(name, more string) string {
	return fmt.Sprintf("  %s: {path: /%[1]s, provider: stripe, secrets: %s, mode: inbox, backlog: {count: 100000000}, %s}\n", name, secret, more)
}

func newInboxFixture(t *testing.T, binary, app, kind string) *inboxFixture {
	f := &inboxFixture{}
	var url string
	var err error
	switch kind {
	case "SQLite":
		path := filepath.Join(t.TempDir(), "claims.db")
		url, f.store = "sqlite:"+path, sqlitestore.Open(path, sqlitestore.Options{})
	case "PostgreSQL":
		pg := postgres(t)
		url = pg.URL(pg.Database(t))
		f.store, err = pgstore.Open(pgstore.Options{URL: url})
	case "MariaDB":
		maria := mariaDB(t)
		url = maria.URL(maria.Database(t))
		f.store, err = mysqlstore.Open(mysqlstore.Options{URL: url})
	case "Redis":
		redis := testenv.Redis(t)
		url = redis.URL
		f.store, err = redisstore.Open(redisstore.Options{URL: url})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.store.Close() })
	f.gate = serveGate(t, binary, "http://"+app, url, inboxRoute("now", "concurrency: 32")+inboxRoute("later", `upstream: "http://127.0.0.1:1"`))
	load{f.addr, func(b []byte, _ int64) []byte { return signed(b, "/later", "evt_first") }, "accepted"}.closed(1)(t, 0)
	testenv.Eventually(t, "the event is pending", func() bool {
		f.row = f.read(t, lock.KeyOf("bench", "later", "evt_first"))
		return f.row.State == lock.StateAccepted
	})
	return f
}

func (f *inboxFixture) read(t *testing.T, k lock.Key) lock.Record {
	records, err := f.store.Read(t.Context(), []lock.Key{k})
	if err != nil {
		t.Fatal(err)
	}
	return records[0]
}

// fill adds n events to the route "now" that are due at the given time.
func (f *inboxFixture) fill(t *testing.T, n int, at time.Time) {
	for ; n > 0; n -= 256 {
		batch := make([]lock.Change, min(n, 256))
		for i := range batch {
			row := f.row
			row.Text = fmt.Sprint("evt_", requests.Add(1))
			row.Key, row.Version, row.Schedule.Due = lock.KeyOf("bench", "now", row.Text), lock.NewVersion(), time.Until(at)
			batch[i] = lock.Change{Next: row, Seen: true}
		}
		if _, err := f.store.Apply(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
}
