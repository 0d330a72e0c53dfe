package sqllog_test

import (
	"bytes"
	"database/sql"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/mysqllock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/telemetry/outcome"
)

// A sharedDatabase is a database that several stores of evidence use, and whose table can be
// dropped.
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
				func() { server.Exec(t, database, "DROP TABLE oncegate_evidence") },
			}
		},
		"mariadb": func(t *testing.T) sharedDatabase {
			server := servers.MariaDB(t)
			database := server.Database(t)
			return sharedDatabase{
				func(o sqllog.Options) *sqllog.Store {
					c, err := mysqllock.Connector(mysqllock.Options{URL: server.URL(database)})
					return must(t)(sqllog.MySQL(c, o), err)
				},
				func() {
					db, err := sql.Open("mysql", server.DSN(database))
					if err == nil {
						_, err = db.Exec("DROP TABLE oncegate_evidence")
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

// TestTableDropped: an app's migrate:fresh in a shared database drops evidence's table
// while it is used. It is made again, and that is told.
func TestTableDropped(t *testing.T) {
	for name, of := range sharedStores() {
		t.Run("C12 "+name, func(t *testing.T) { testTableIsMadeAgain(t, of) })
		t.Run("C12 "+name+", where it may not be made", func(t *testing.T) {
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
			if gone == nil || again == nil || !strings.Contains(again.Error(), "oncegate migrate") {
				t.Errorf("%v; %v", gone, again)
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

func testTableIsMadeAgain(t *testing.T, of func(*testing.T) sharedDatabase) {
	in := of(t)
	log := &lines{}
	r := deliverylog.NewRecorder(deliverylog.Options{
		Namespace: "shop", Store: in.open(sqllog.Options{}), Retention: time.Hour, Log: slog.New(slog.NewTextHandler(log, nil)),
	})
	defer r.Close(t.Context())
	started := r.Purged() // Until the first purge, Purged returns the start time.
	look := in.open(sqllog.Options{})
	comes := func(key string) {
		r.Record(&outcome.Outcome{Scope: "acme", Key: key, Route: "acme", Result: "fresh", Status: 200, At: time.Now()})
	}
	arrives := func(key string) {
		t.Helper()
		for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
			found, err := look.Find(t.Context(), deliverylog.Query{Namespace: "shop", Digest: lock.KeyOf("shop", "acme", key).Digest, Limit: 10})
			if err == nil && len(found) == 1 {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%s is not written: %v; the log says %q", key, err, log)
			}
		}
	}
	comes("evt_1")
	arrives("evt_1")
	testenv.Eventually(t, "the first purge, which would meet the loss before a write does", func() bool { return r.Purged().After(started) })
	in.drop()
	comes("evt_2")
	for end := time.Now().Add(30 * time.Second); !strings.Contains(log.String(), "evidence is written again"); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) { // before anybody looks, who would make the table
			t.Fatalf("it is not made again; the log says %q", log)
		}
	}
	arrives("evt_2")
	if _, err := look.Figures(t.Context(), "shop", time.UnixMicro(0)); err != nil {
		t.Error(err)
	}
	if stated := log.String(); !strings.Contains(stated, "the table is gone, and all evidence with it") {
		t.Errorf("the log says %q", stated)
	}
	if n := r.Dropped(); n != 0 {
		t.Errorf("%d were dropped", n)
	}
}

// lines is a log that is read while it is written.
type lines struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
