package admin_test

import (
	"bytes"
	"database/sql"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func TestBodiesAreScrubbedFromSQLiteFiles(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"erase", "forget"} {
		t.Run(verb, func(t *testing.T) { testScrub(t, verb) })
	}
}

func testScrub(t *testing.T, verb string) {
	t.Parallel()
	dir, personal := t.TempDir(), []byte("alice@example.org")
	store := sqlitestore.Open(dir+"/claims.db", sqlitestore.Options{})
	ev, evErr := sqllog.SQLite(dir+"/deliveries.db", sqllog.Options{})
	server, err := sql.Open("sqlite", dir+"/claims.db") // like a running server, this keeps the WAL file open
	if err := errors.Join(evErr, err); err != nil {
		t.Fatal(err)
	}
	defer ev.Close()
	defer server.Close()
	svc, _, _ := newService(t)
	svc.Store, svc.Catalog, svc.DeliveryLog = store, store, ev

	done := storetest.Begin("evt_1")
	done.Next.Key, done.Next.State, done.Next.Request = lock.KeyOf("shop", "stripe", "evt_1"), lock.StateDone, lock.Seal(personal)
	done.Next.Response = (&lock.Response{Status: 200, Body: personal}).Encode()
	storetest.MustApply(t, store, done)
	_, err = server.Exec("SELECT count(*) FROM claims")
	entry := deliverylog.Entry{Key: done.Next.Key, Count: 1, Details: deliverylog.Details{Response: &deliverylog.Response{Body: personal}}}
	if err := errors.Join(err, ev.Write(t.Context(), []deliverylog.Entry{entry})); err != nil {
		t.Fatal(err)
	}
	if len(filesWith(t, dir+"/deliveries*", personal)) == 0 {
		t.Fatal("setup failed: the body was never written to a file")
	}

	claim := find(t, svc, admin.Query{Key: "evt_1", Limit: 1}).Events[0]
	outcomes, err := svc.Decide(t.Context(), admin.Decision{Action: admin.Action(verb), Who: "bob", Reason: "asked", Events: []admin.Ref{claim.Ref()}})
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	if left := filesWith(t, dir+"/*", personal); len(left) > 0 {
		t.Errorf("after %+v the body is in %s", outcomes, left)
	}
}

// filesWith returns the names of the files that match pattern and contain text. It also
// searches for text in base64, which is how the delivery log stores bodies.
func filesWith(t *testing.T, pattern string, text []byte) (names []string) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(content, text) || bytes.Contains(content, base64.StdEncoding.AppendEncode(nil, text)) {
			names = append(names, filepath.Base(path))
		}
	}
	return names
}
