//go:build integration

package pgstore_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// session opens a connection that bypasses the store.
func session(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(context.Background()) })
	return c
}

func exec(t *testing.T, c *pgx.Conn, statement string, args ...any) {
	t.Helper()
	if _, err := c.Exec(t.Context(), statement, args...); err != nil {
		t.Fatal(err)
	}
}

func openWithCleanup(t *testing.T, o pgstore.Options) *pgstore.Store {
	t.Helper()
	s := open(t, o)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// blocked waits until a statement of the store waits for a lock.
func blocked(t *testing.T, c *pgx.Conn) {
	t.Helper()
	testenv.Eventually(t, "a statement is blocked", func() bool {
		var n int
		err := c.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan(&n)
		if err != nil {
			t.Fatal(err)
		}
		return n > 0
	})
}

// Creating a claim blocks while another transaction has inserted the same key but not
// committed. Apply must then return the other transaction's record if that commits, or the
// new claim if it rolls back.
func TestConflict(t *testing.T) {
	p := servers.Postgres(t)
	url := p.URL(p.Database(t))
	s := openWithCleanup(t, pgstore.Options{URL: url})
	storetest.MustApply(t, s, storetest.Begin("first"))
	other, look := session(t, url), session(t, url)
	for _, end := range []string{"COMMIT", "ROLLBACK"} {
		t.Run(end, func(t *testing.T) {
			c := storetest.Begin(end)
			exec(t, other, "BEGIN")
			exec(t, other, `INSERT INTO oncegate_claims SELECT (r).* FROM (
				SELECT jsonb_populate_record(c, jsonb_build_object('digest', $1::text, 'version', $2::text)) AS r
				FROM oncegate_claims c LIMIT 1) one`, fmt.Sprintf(`\x%x`, c.Next.Digest[:]), `\x0123456789abcdef0123456789abcdef`)
			reported := make(chan lock.Result)
			go func() {
				results, err := s.Apply(t.Context(), []lock.Change{c})
				if err != nil {
					results = []lock.Result{{Err: err}}
				}
				reported <- results[0]
			}()
			blocked(t, look)
			exec(t, other, end)
			r := <-reported
			if r.Err != nil {
				t.Fatalf("Apply: %v", r.Err)
			}
			if !r.Current.Exists() {
				t.Fatal("Apply returned no record")
			}
			if got, want := r.Applied(c), end == "ROLLBACK"; got != want {
				t.Fatalf("Applied = %t, want %t", got, want)
			}
		})
	}
}

// If pooled connections are terminated or become read-only, the store must retry on a new
// connection without returning an error.
func TestFailover(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	url := p.URL(database)
	s := openWithCleanup(t, pgstore.Options{URL: url})
	storetest.MustApply(t, s, storetest.Begin("first"))
	admin := session(t, url)
	endAll := func() {
		exec(t, admin, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
			WHERE datname = current_database() AND pid <> pg_backend_pid()`)
	}
	for _, c := range []struct {
		name   string
		breaks func()
	}{
		{"read-only connections", func() {
			exec(t, admin, "ALTER DATABASE "+database+" SET default_transaction_read_only = on")
			endAll()
			var wg sync.WaitGroup
			for range 4 { // fills the pool with read-only sessions
				wg.Go(func() { s.Read(t.Context(), []lock.Key{storetest.Begin("first").Next.Key}) })
			}
			wg.Wait()
			_, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("rejected")})
			if !errors.Is(err, lock.ErrUnusable) {
				t.Fatalf("on a server that stays read-only: %v", err)
			}
			exec(t, admin, "ALTER DATABASE "+database+" RESET default_transaction_read_only")
		}},
		{"terminated connections", endAll},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.breaks()
			var wg sync.WaitGroup
			for i := range 8 {
				change := storetest.Begin(fmt.Sprint(c.name, i))
				wg.Go(func() {
					results, err := s.Apply(t.Context(), []lock.Change{change})
					if err != nil || !results[0].Applied(change) {
						t.Errorf("apply: %v", err)
					}
				})
			}
			wg.Wait()
			if _, err := s.Read(t.Context(), []lock.Key{storetest.Begin("first").Next.Key}); err != nil {
				t.Errorf("read: %v", err)
			}
		})
	}
}

// The store must recover from outages, including one at startup.
func TestOutage(t *testing.T) {
	p := testenv.Postgres(t)
	database := p.Database(t)
	t.Cleanup(func() { // a later cleanup needs the server to drop the database
		if p.Pid() == 0 {
			p.Start(t)
		}
	})
	p.Stop(t)
	storetest.Outage(t, openWithCleanup(t, pgstore.Options{URL: p.URL(database)}), p)
}

func TestStoreIsUnavailableWhilePasswordIsRejected(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	p.Exec(t, database, "CREATE ROLE "+database+" LOGIN PASSWORD 'one'; GRANT CREATE ON DATABASE "+database+" TO "+database)
	t.Cleanup(func() { p.Exec(t, database, "DROP OWNED BY "+database+"; DROP ROLE "+database) })
	s := openWithCleanup(t, pgstore.Options{
		URL:    strings.Replace(p.URL(database), "once:once@", database+":one@", 1),
		Schema: "own",
	})
	storetest.MustApply(t, s, storetest.Begin("a"))
	p.Exec(t, database, "ALTER ROLE "+database+" PASSWORD 'zwei'; "+
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '"+database+"'")
	_, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("b")})
	if !errors.Is(err, lock.ErrUnavailable) {
		t.Fatalf("with the old password: %v", err)
	}
	if strings.Contains(err.Error(), "'one'") || strings.Contains(err.Error(), ":one@") {
		t.Errorf("the password is in %q", err)
	}
	p.Exec(t, database, "ALTER ROLE "+database+" PASSWORD 'one'")
	storetest.MustApply(t, s, storetest.Begin("b"))
}

func TestLostReplies(t *testing.T) {
	p := servers.Postgres(t)
	url := p.URL(p.Database(t))
	server := fmt.Sprintf("127.0.0.1:%d", p.Port)
	proxy := storetest.NewProxy(t, server)
	storetest.LostReplies(t, openWithCleanup(t, pgstore.Options{URL: strings.Replace(url, server, proxy.Addr, 1)}), proxy)
}

func TestCallsShareAConnectionIfTheServerIsFull(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	p.Exec(t, database, "CREATE ROLE "+database+" LOGIN PASSWORD 'one' CONNECTION LIMIT 1; GRANT CREATE ON DATABASE "+database+" TO "+database)
	t.Cleanup(func() { p.Exec(t, database, "DROP OWNED BY "+database+"; DROP ROLE "+database) })
	o := pgstore.Options{URL: strings.Replace(p.URL(database), "once:once@", database+":one@", 1), Schema: "own"}
	storetest.FullServer(t, openWithCleanup(t, o), openWithCleanup(t, o))
}
