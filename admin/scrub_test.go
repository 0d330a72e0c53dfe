package admin_test

import (
	"bytes"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/transport/agentproto"
)

func TestErasedDataIsScrubbedFromSQLiteFiles(t *testing.T) {
	t.Parallel()
	for _, action := range []admin.Action{admin.ActionErase, admin.ActionForget} {
		t.Run(string(action), func(t *testing.T) { testScrub(t, action) })
	}
}

// places maps each place in which an event can have personal data to a function that puts text there.
var places = map[string]func(r *lock.Record, e *deliverylog.Entry, text string){
	"request": func(r *lock.Record, _ *deliverylog.Entry, text string) { r.Request = lock.Seal([]byte(text)) },
	"response body": func(r *lock.Record, _ *deliverylog.Entry, text string) {
		r.Response = (&lock.Response{Status: 200, Body: []byte(text)}).Encode()
	},
	"header of a response without a body": func(r *lock.Record, _ *deliverylog.Entry, text string) {
		r.Response = (&lock.Response{Status: 201, Header: []lock.HeaderField{{Name: "Location", Value: text}}}).Encode()
	},
	"exception in the claim": func(r *lock.Record, _ *deliverylog.Entry, text string) {
		r.Request = lock.Seal([]byte("request"))
		r.Detail = agentproto.Attempts{{Ending: agentproto.EndThrew, Message: text}}.Detail()
	},
	"logged body": func(_ *lock.Record, e *deliverylog.Entry, text string) {
		e.Response = &deliverylog.Response{Body: []byte(text)}
	},
	"logged header": func(_ *lock.Record, e *deliverylog.Entry, text string) {
		e.Response = &deliverylog.Response{Header: []deliverylog.HeaderLine{{Name: "Location", Value: text}}}
	},
	"logged error page": func(_ *lock.Record, e *deliverylog.Entry, text string) {
		e.Response = &deliverylog.Response{Summary: text}
	},
	"logged exception of a job": func(_ *lock.Record, e *deliverylog.Entry, text string) { e.Detail = text },
	"log entry without a claim": func(r *lock.Record, e *deliverylog.Entry, text string) {
		r.Version = lock.None
		e.Response = &deliverylog.Response{Body: []byte(text)}
	},
}

func testScrub(t *testing.T, action admin.Action) {
	t.Parallel()
	dir := t.TempDir()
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

	request := admin.Decision{Action: action, Who: "bob", Reason: "asked"}
	for place, put := range places {
		key := fmt.Sprint("evt_", len(request.Events))
		done := storetest.Begin(key)
		done.Next.Key, done.Next.State = lock.KeyOf("shop", "stripe", key), lock.StateDone
		entry := deliverylog.Entry{ID: deliverylog.ID{byte(len(request.Events))}, Key: done.Next.Key, Count: 1}
		put(&done.Next, &entry, "alice's "+place)
		if done.Next.Exists() {
			storetest.MustApply(t, store, done)
		}
		if err := ev.Write(t.Context(), []deliverylog.Entry{entry}); err != nil {
			t.Fatal(err)
		}
		request.Events = append(request.Events, admin.Ref{Scope: "stripe", Digest: entry.Key.Digest, Version: done.Next.Version})
	}
	if _, err := server.Exec("SELECT count(*) FROM claims"); err != nil {
		t.Fatal(err)
	}
	for place := range places {
		if len(filesWith(t, dir+"/*", []byte("alice's "+place))) == 0 {
			t.Fatalf("setup failed: the %s was never written to a file", place)
		}
	}

	outcomes, err := svc.Decide(t.Context(), request)
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	for _, o := range outcomes {
		if o.Error != "" {
			t.Errorf("outcome = %+v, want no error", o)
		}
	}
	for place := range places {
		if left := filesWith(t, dir+"/*", []byte("alice's "+place)); len(left) > 0 {
			t.Errorf("the %s is still in %s", place, left)
		}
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
