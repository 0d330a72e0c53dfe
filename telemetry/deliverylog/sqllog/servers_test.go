//go:build integration

package sqllog_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/telemetry/outcome"
)

var servers testenv.Set

func TestMain(m *testing.M) {
	kinds["postgres"] = func(t testing.TB) opener {
		server := servers.Postgres(t)
		database := server.Database(t)
		return func(o sqllog.Options) *sqllog.Store {
			return must(t)(sqllog.Postgres(server.URL(database), "", o))
		}
	}
	kinds["mariadb"] = func(t testing.TB) opener {
		server := servers.MariaDB(t)
		database := server.Database(t)
		return func(o sqllog.Options) *sqllog.Store {
			c, err := mysqlstore.Connector(mysqlstore.Options{URL: server.URL(database)})
			return must(t)(sqllog.MySQL(c, o), err)
		}
	}
	os.Exit(servers.Run(m))
}

// Entries that are recorded during a database restart must be written afterwards.
func TestServerRestarts(t *testing.T) {
	for name, start := range map[string]func(t *testing.T) (*testenv.Process, *sqllog.Store){
		"postgres": func(t *testing.T) (*testenv.Process, *sqllog.Store) {
			p := testenv.Postgres(t)
			return p.Process, must(t)(sqllog.Postgres(p.URL(p.Database(t)), "", sqllog.Options{}))
		},
		"postgres behind PgBouncer": func(t *testing.T) (*testenv.Process, *sqllog.Store) {
			p := servers.Postgres(t)
			b := testenv.PgBouncer(t, p, "default_pool_size = 2")
			return b.Process, must(t)(sqllog.Postgres(b.URL(p.Database(t)), "", sqllog.Options{}))
		},
		"mariadb": func(t *testing.T) (*testenv.Process, *sqllog.Store) {
			m := testenv.MariaDB(t)
			c, err := mysqlstore.Connector(mysqlstore.Options{URL: m.URL(m.Database(t))})
			return m.Process, must(t)(sqllog.MySQL(c, sqllog.Options{}), err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, s := start(t)
			r := deliverylog.NewRecorder(deliverylog.Options{Namespace: "shop", Store: s, Retention: time.Hour, Log: slog.New(slog.DiscardHandler)})
			record := func(n int) {
				for i := range n {
					r.Record(&outcome.Report{
						Route: "stripe", Scope: "stripe", Key: fmt.Sprint("evt_", i%10), Result: outcome.Replay, Status: 200, Attempt: 1, Duplicate: true, At: time.Now(),
					})
				}
			}
			written := func() (n int) {
				n, _ = countDeliveries(t, s) // the server may be down
				return n
			}
			await := func(n int) {
				t.Helper()
				testenv.Eventually(t, fmt.Sprintf("the log has %d deliveries", n), func() bool { return written() == n })
			}
			record(100)
			await(100)
			server.Stop(t)
			record(500)
			if err := s.Write(t.Context(), []deliverylog.Entry{entry(1, "evt", time.Now())}); err == nil {
				t.Error("Write succeeded although the server is stopped")
			}
			server.Start(t)
			await(600)
			r.Close(context.Background())
			if r.Dropped() != 0 {
				t.Errorf("%d were dropped", r.Dropped())
			}
		})
	}
}

func TestBadEntriesDoNotBlockOthers(t *testing.T) {
	for kind, scope := range map[string]string{"postgres": "\x00", "mariadb": strings.Repeat("s", 129)} {
		t.Run(kind, func(t *testing.T) {
			s := kinds[kind](t)(sqllog.Options{})
			r := deliverylog.NewRecorder(deliverylog.Options{Namespace: "shop", Store: s, Retention: time.Hour, Log: slog.New(slog.DiscardHandler)})
			for i := range 100 {
				report := outcome.Report{Route: "stripe", Scope: "stripe", Key: fmt.Sprint("evt_", i), Result: outcome.Replay, At: time.Now()}
				if i%40 < 2 {
					report.Scope = scope
				}
				r.Record(&report)
			}
			r.Close(t.Context())
			logged, err := countDeliveries(t, s)
			if err != nil {
				t.Fatal(err)
			}
			if logged != 94 {
				t.Errorf("logged %d deliveries, want 94", logged)
			}
			if got := r.Dropped(); got != 6 {
				t.Errorf("dropped %d deliveries, want 6", got)
			}
		})
	}
}

// The store must use the configured schema, and must not create tables if NoMigrate is set.
func TestSchemaAndRights(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	p.Exec(t, database, `CREATE SCHEMA "Once"`)
	open := func(o sqllog.Options) *sqllog.Store {
		return must(t)(sqllog.Postgres(p.URL(database), "Once", o))
	}
	late := open(sqllog.Options{NoMigrate: true})
	e := entry(1, "evt_1", time.Now().UTC().Truncate(time.Microsecond))
	if err := late.Write(t.Context(), []deliverylog.Entry{e}); err == nil {
		t.Error("Write created the tables despite NoMigrate")
	}
	if err := open(sqllog.Options{NoMigrate: true}).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := late.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
		t.Errorf("after migrate: %v", err)
	}
	found, err := open(sqllog.Options{}).Find(t.Context(), deliverylog.Query{Namespace: "shop", Digest: lock.KeyOf("shop", "stripe", "evt_1").Digest, Limit: 1})
	if err != nil || len(found) != 1 {
		t.Errorf("found %+v, %v", found, err)
	}
}

func TestLogSkipsAStandbyInItsURL(t *testing.T) {
	primary := testenv.Postgres(t)
	s := must(t)(sqllog.Postgres(primary.Standby(t).FailoverURL(primary, "postgres"), "", sqllog.Options{}))
	if err := s.Migrate(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestLogLeavesAReadOnlySession(t *testing.T) {
	server := servers.Postgres(t)
	database := server.Database(t)
	server.Exec(t, "postgres", "ALTER DATABASE "+database+" SET default_transaction_read_only = on")
	s := must(t)(sqllog.Postgres(server.URL(database), "", sqllog.Options{}))
	entries := []deliverylog.Entry{entry(1, "evt_1", time.Now())}
	if err := s.Write(t.Context(), entries); err == nil {
		t.Fatal("a read-only database accepted a write")
	}
	server.Exec(t, "postgres", "ALTER DATABASE "+database+" RESET default_transaction_read_only")
	if err := s.Write(t.Context(), entries); err != nil {
		t.Errorf("after the fix: %v", err)
	}
}
