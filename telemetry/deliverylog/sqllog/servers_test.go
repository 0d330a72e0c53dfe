package sqllog_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/mysqllock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/telemetry/outcome"
)

func TestMigrateAtOnce(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		t.Run("B60 ten replicas that start at once", func(t *testing.T) {
			var wg sync.WaitGroup
			begin := make(chan struct{})
			for range 10 {
				s := open(sqllog.Options{})
				wg.Go(func() {
					<-begin
					if err := s.Migrate(t.Context()); err != nil {
						t.Error(err)
					}
				})
			}
			close(begin)
			wg.Wait()
		})
	})
}

// insist does as the Recorder does: what failed is tried again.
func insist(t *testing.T, doing string, do func() error) {
	var err error
	for range 20 {
		if err = do(); err == nil {
			return
		}
	}
	t.Errorf("%s: %v", doing, err)
}

// Three replicas write storms, and write them anew, while two purge and one reads.
// Nothing is lost, and nothing counted twice.
func TestReplicasAtOnce(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		const replicas, rounds, each, old = 3, 8, 100, 2000
		now := time.Now()
		first := open(sqllog.Options{})
		var past []deliverylog.Entry
		for i := range old {
			past = append(past, entry(1_000_000+i, fmt.Sprint("evt_old", i), now.Add(-48*time.Hour)))
		}
		if err := first.Write(t.Context(), past); err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		for r := range replicas {
			s := open(sqllog.Options{})
			wg.Go(func() {
				for round := range rounds {
					var entries []deliverylog.Entry
					for i := range each {
						e := entry(r*each+i, "evt_storm", now)
						e.Count = 10 * (round + 1) // so far
						entries = append(entries, e)
					}
					insist(t, "write", func() error { return s.Write(t.Context(), entries) })
				}
			})
		}
		removed := make([]int, 2)
		for p := range removed {
			s := open(sqllog.Options{})
			wg.Go(func() {
				for n := 1; n > 0; {
					insist(t, "purge", func() (err error) {
						n, err = s.Purge(t.Context(), "shop", now.Add(-24*time.Hour), 100)
						removed[p] += n
						return err
					})
				}
			})
		}
		wg.Wait()
		for { // what two looked for at once, one of them removed
			n, err := first.Purge(t.Context(), "shop", now.Add(-24*time.Hour), 100)
			if err != nil {
				t.Fatal(err)
			}
			removed[0] += n
			if n == 0 {
				break
			}
		}
		if removed[0]+removed[1] != old {
			t.Errorf("%d removed, want %d", removed[0]+removed[1], old)
		}
		figures, err := first.Figures(t.Context(), "shop", time.UnixMicro(0))
		if err != nil || len(figures) != 1 || figures[0].Deliveries != replicas*each*10*rounds {
			t.Errorf("%+v, %v; want %d deliveries", figures, err, replicas*each*10*rounds)
		}
	})
}

// A server that is stopped for a while costs no evidence: it is gathered, and
// written when the server is back.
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
			c, err := mysqllock.Connector(mysqllock.Options{URL: m.URL(m.Database(t))})
			return m.Process, must(t)(sqllog.MySQL(c, sqllog.Options{}), err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, s := start(t)
			r := deliverylog.NewRecorder(deliverylog.Options{Namespace: "shop", Store: s, Retention: time.Hour, Log: slog.New(slog.DiscardHandler)})
			record := func(n int) {
				for i := range n {
					r.Record(&outcome.Outcome{
						Route: "stripe", Scope: "stripe", Key: fmt.Sprint("evt_", i%10), Result: outcome.Replay, Status: 200, Attempt: 1, Duplicate: true, At: time.Now(),
					})
				}
			}
			written := func() (n int) {
				figures, err := s.Figures(t.Context(), "shop", time.UnixMicro(0))
				if err != nil || len(figures) == 0 {
					return 0
				}
				return figures[0].Deliveries
			}
			await := func(n int) {
				t.Helper()
				for end := time.Now().Add(60 * time.Second); written() != n; time.Sleep(100 * time.Millisecond) {
					if time.Now().After(end) {
						t.Fatalf("%d deliveries are in evidence, want %d", written(), n)
					}
				}
			}
			record(100)
			await(100)
			server.Stop(t)
			record(500)
			if err := s.Write(t.Context(), []deliverylog.Entry{entry(1, "evt", time.Now())}); err == nil {
				t.Error("a server that is stopped has taken an entry")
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

// A scope of the claims API stands as a route, and may be twice as long as one.
func TestLongNames(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		s, e := open(sqllog.Options{}), entry(1, "evt_1", time.Now())
		e.Key = lock.KeyOf(strings.Repeat("n", 64), strings.Repeat("s", 128), "evt_1")
		e.Route, e.Provider = e.Key.Scope, strings.Repeat("€", 30)
		if err := s.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
			t.Fatal(err)
		}
		found, err := s.Find(t.Context(), deliverylog.Query{Namespace: e.Key.Namespace, Scope: e.Key.Scope, Digest: e.Key.Digest, Limit: 1})
		if err != nil || len(found) != 1 || found[0].Key != e.Key || found[0].Route[:64] != e.Route[:64] || !utf8.ValidString(found[0].Provider) {
			t.Errorf("found %+v, %v", found, err)
		}
	})
}

func TestRefusedEntriesCostThemselvesAlone(t *testing.T) {
	for kind, scope := range map[string]string{"postgres": "\x00", "mariadb": strings.Repeat("s", 129)} {
		t.Run(kind, func(t *testing.T) {
			s := kinds[kind](t)(sqllog.Options{})
			r := deliverylog.NewRecorder(deliverylog.Options{Namespace: "shop", Store: s, Retention: time.Hour, Log: slog.New(slog.DiscardHandler)})
			for i := range 100 {
				o := outcome.Outcome{Route: "stripe", Scope: "stripe", Key: fmt.Sprint("evt_", i), Result: outcome.Replay, At: time.Now()}
				if i%40 < 2 {
					o.Scope = scope
				}
				r.Record(&o)
			}
			r.Close(t.Context())
			figures, err := s.Figures(t.Context(), "shop", time.UnixMicro(0))
			if err != nil || len(figures) != 1 || figures[0].Deliveries != 94 || r.Dropped() != 6 {
				t.Errorf("%+v, %v; %d dropped", figures, err, r.Dropped())
			}
		})
	}
}

// A schema of its own, as store.schema names it, and a user that may not make tables.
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
		t.Error("a table was made that nobody allowed")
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
