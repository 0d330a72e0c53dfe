//go:build integration

package sqllog_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/telemetry/outcome"
)

// A sharedDatabase opens stores on one database and can drop their table.
type sharedDatabase struct {
	open func(o sqllog.Options) *sqllog.Store
	drop func()
}

func sharedStores() map[string]func(t *testing.T) sharedDatabase {
	return map[string]func(t *testing.T) sharedDatabase{
		"postgres": func(t *testing.T) sharedDatabase {
			server := servers.Postgres(t)
			database := server.Database(t)
			return sharedDatabase{
				func(o sqllog.Options) *sqllog.Store {
					return must(t)(sqllog.Postgres(server.URL(database), "", o))
				},
				func() { server.Exec(t, database, "DROP TABLE oncegate_delivery_log") },
			}
		},
		"mariadb": func(t *testing.T) sharedDatabase {
			server := servers.MariaDB(t)
			database := server.Database(t)
			return sharedDatabase{
				func(o sqllog.Options) *sqllog.Store {
					c, err := mysqlstore.Connector(mysqlstore.Options{URL: server.URL(database)})
					return must(t)(sqllog.MySQL(c, o), err)
				},
				func() {
					db, err := sql.Open("mysql", server.DSN(database))
					if err == nil {
						_, err = db.Exec("DROP TABLE oncegate_delivery_log")
						db.Close()
					}
					if err != nil {
						t.Fatal(err)
					}
				},
			}
		},
	}
}

// An app that shares the database may drop the table, for example with Laravel's
// migrate:fresh. The store must log this and recreate the table.
func TestTableDropped(t *testing.T) {
	for name, of := range sharedStores() {
		t.Run(name, func(t *testing.T) { testTableIsRecreated(t, of) })
		t.Run(name+" with NoMigrate", func(t *testing.T) {
			in := of(t)
			if err := in.open(sqllog.Options{}).Migrate(t.Context()); err != nil {
				t.Fatal(err)
			}
			s := in.open(sqllog.Options{NoMigrate: true})
			if _, err := s.Purge(t.Context(), "shop", time.Now(), 1); err != nil {
				t.Fatal(err)
			}
			in.drop()
			_, gone := s.Purge(t.Context(), "shop", time.Now(), 1)
			_, again := s.Purge(t.Context(), "shop", time.Now(), 1)
			if gone == nil {
				t.Error("Purge succeeded without its table")
			}
			if want := "oncegate store migrate"; again == nil || !strings.Contains(again.Error(), want) {
				t.Errorf("the second Purge = %v, want an error that contains %q", again, want)
			}
			if err := s.Migrate(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, err := s.Purge(t.Context(), "shop", time.Now(), 1); err != nil {
				t.Error(err)
			}
		})
	}
}

func testTableIsRecreated(t *testing.T, of func(*testing.T) sharedDatabase) {
	in := of(t)
	log := &testenv.Buffer{}
	store := &purgeWatcher{Store: in.open(sqllog.Options{})}
	r := deliverylog.NewRecorder(deliverylog.Options{
		Namespace: "shop", Store: store, Retention: time.Hour, Log: slog.New(slog.NewTextHandler(log, nil)),
	})
	defer r.Close(t.Context())
	look := in.open(sqllog.Options{})
	comes := func(key string) {
		r.Record(&outcome.Report{Scope: "acme", Key: key, Route: "acme", Result: "fresh", Status: 200, At: time.Now()})
	}
	arrives := func(key string) {
		t.Helper()
		testenv.Eventually(t, key+" is written", func() bool {
			found, err := look.Find(t.Context(), deliverylog.Query{Namespace: "shop", Digest: lock.KeyOf("shop", "acme", key).Digest, Limit: 10})
			return err == nil && len(found) == 1
		})
	}
	comes("evt_1")
	arrives("evt_1")
	testenv.Eventually(t, "the first purge has run, so that a write notices the dropped table first", store.purged.Load)
	in.drop()
	comes("evt_2")
	testenv.Eventually(t, "the table is recreated", func() bool {
		// Do not poll with Find, because Find would recreate the table itself.
		return strings.Contains(log.String(), "delivery log writes have recovered")
	})
	arrives("evt_2")
	if _, err := countDeliveries(t, look); err != nil {
		t.Error(err)
	}
	if result := log.String(); !strings.Contains(result, "the table was dropped and its entries are lost") {
		t.Errorf("the log does not mention the dropped table: %q", result)
	}
	if n := r.Dropped(); n != 0 {
		t.Errorf("%d were dropped", n)
	}
}

// A purgeWatcher records whether a purge has succeeded.
type purgeWatcher struct {
	deliverylog.Store
	purged atomic.Bool
}

func (w *purgeWatcher) Purge(ctx context.Context, namespace string, before time.Time, limit int) (int, error) {
	n, err := w.Store.Purge(ctx, namespace, before, limit)
	if err == nil {
		w.purged.Store(true)
	}
	return n, err
}
