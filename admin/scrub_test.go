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
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/sqlitelock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func TestBodiesLeaveSQLitesFiles(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"erase", "forget"} {
		t.Run(verb, func(t *testing.T) { testBodiesLeave(t, verb) })
	}
}

func testBodiesLeave(t *testing.T, verb string) {
	t.Parallel()
	dir, personal := t.TempDir(), []byte("alice@example.org")
	store := sqlitelock.Open(dir+"/claims.db", sqlitelock.Options{})
	ev, evErr := sqllog.SQLite(dir+"/evidence.db", sqllog.Options{})
	server, err := sql.Open("sqlite", dir+"/claims.db") // keeps the log when the command has ended
	if err := errors.Join(evErr, err); err != nil {
		t.Fatal(err)
	}
	defer ev.Close()
	defer server.Close()
	d, _, _ := newDesk(t)
	d.Store, d.Catalog, d.Evidence = store, store, ev
	locktest.MustApply(t, store, locktest.Begin("evt_0"))
	testenv.Eventually(t, "the log was emptied after the start", func() bool {
		info, err := os.Stat(dir + "/claims.db-wal")
		return err == nil && info.Size() == 0
	})

	done := locktest.Begin("evt_1")
	done.Next.Key, done.Next.State, done.Next.Request = lock.KeyOf("shop", "stripe", "evt_1"), lock.StateDone, lock.Seal(personal)
	(&lock.Answer{Status: 200, Body: personal}).Put(&done.Next)
	locktest.MustApply(t, store, done)
	_, err = server.Exec("SELECT count(*) FROM claims")
	entry := deliverylog.Entry{Key: done.Next.Key, Count: 1, Facts: deliverylog.Facts{Answer: &deliverylog.Answer{Body: personal}}}
	if err := errors.Join(err, ev.Write(t.Context(), []deliverylog.Entry{entry})); err != nil {
		t.Fatal(err)
	}
	if len(filesWith(t, dir+"/evidence*", personal)) == 0 {
		t.Fatal("the body never was in a file: this shows nothing")
	}

	claim := find(t, d, admin.Query{Key: "evt_1", Limit: 1}).Claims[0]
	outcomes, err := d.Decide(t.Context(), admin.Decision{Verb: verb, Who: "bob", Reason: "asked", Claims: []admin.Ref{claim.Ref()}})
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	if left := filesWith(t, dir+"/*", personal); len(left) > 0 {
		t.Errorf("after %+v the body is in %s", outcomes, left)
	}
}

// filesWith finds a text also as evidence has it, in JSON.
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
