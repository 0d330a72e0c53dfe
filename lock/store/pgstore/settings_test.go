//go:build integration

package pgstore_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/janitor"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// openAsUser creates a database and an unprivileged user with the given settings, and
// returns a store that connects as that user.
func openAsUser(t *testing.T, p *testenv.PostgresServer, settings ...string) (s *pgstore.Store, database string) {
	t.Helper()
	database = p.Database(t)
	if err := openWithCleanup(t, pgstore.Options{URL: p.URL(database), Schema: "once"}).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.Exec(t, database, "CREATE ROLE "+database+" LOGIN PASSWORD 'one'; GRANT USAGE ON SCHEMA once TO "+database+
		"; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA once TO "+database)
	t.Cleanup(func() { p.Exec(t, database, "DROP OWNED BY "+database+"; DROP ROLE "+database) })
	for _, set := range settings {
		p.Exec(t, database, "ALTER ROLE "+database+" SET "+set)
	}
	url := strings.Replace(p.URL(database), "once:once@", database+":one@", 1)
	return openWithCleanup(t, pgstore.Options{URL: url, Schema: "once"}), database
}

// Check must consider per-user settings as well as the server's.
func TestCheckUserSettings(t *testing.T) {
	p := servers.Postgres(t)
	for set, want := range map[string]string{
		"synchronous_commit = off":                          "synchronous_commit",
		"default_transaction_isolation = 'serializable'":    "isolation",
		"default_transaction_isolation = 'repeatable read'": "isolation",
		"default_transaction_read_only = on":                "read_only",
		"statement_timeout = '1min'":                        "",
	} {
		t.Run(set, func(t *testing.T) {
			s, _ := openAsUser(t, p, set)
			if got := storetest.Weaknesses(t, s); got != want {
				t.Errorf("Check reported %q, want %q", got, want)
			}
		})
	}
	t.Run("row security that hides records", func(t *testing.T) {
		s, database := openAsUser(t, p)
		c := storetest.Begin("e")
		storetest.MustApply(t, s, c)
		p.Exec(t, database, "ALTER TABLE once.oncegate_claims ENABLE ROW LEVEL SECURITY")
		if got := storetest.Weaknesses(t, s); got != "row_security" {
			t.Errorf("unexpected Check result %q", got)
		}
		// Even if the operator ignores the warning about row security, an event whose claim
		// is hidden by a policy must not be claimed again.
		p.Exec(t, database, "CREATE POLICY hides ON once.oncegate_claims USING (false) WITH CHECK (true)")
		if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("e")}); !errors.Is(err, lock.ErrUnusable) {
			t.Errorf("a claim on a hidden record: %v", err)
		}
	})
	t.Run("logical replication subscriber", func(t *testing.T) {
		s, database := openAsUser(t, p)
		p.Exec(t, database, "CREATE SUBSCRIPTION s_"+database+" CONNECTION 'dbname=elsewhere' PUBLICATION p WITH (connect = false, slot_name = NONE)")
		t.Cleanup(func() { p.Exec(t, database, "DROP SUBSCRIPTION s_"+database) })
		p.Exec(t, database, "INSERT INTO pg_subscription_rel (srsubid, srrelid, srsubstate) SELECT oid, 'once.oncegate_claims'::regclass, 'r' FROM pg_subscription")
		if got := storetest.Weaknesses(t, s); got != "subscription" {
			t.Errorf("unexpected Check result %q", got)
		}
	})
}

// At isolation levels above READ COMMITTED, concurrent tries to claim one event may return
// errors, but exactly one must get the claim.
func TestIsolation(t *testing.T) {
	p := servers.Postgres(t)
	for _, level := range []string{"repeatable read", "serializable"} {
		t.Run(level, func(t *testing.T) {
			s, _ := openAsUser(t, p, "default_transaction_isolation = '"+level+"'")
			for round := range 5 {
				var wg sync.WaitGroup
				var mu sync.Mutex // guards applied
				applied := 0
				for range 8 {
					wg.Go(func() {
						c := storetest.Begin(fmt.Sprint("e", round))
						for { // retry, as a Gate does
							results, err := s.Apply(t.Context(), []lock.Change{c})
							if err == nil {
								mu.Lock()
								defer mu.Unlock()
								if results[0].Applied(c) {
									applied++
								}
								return
							}
							if !errors.Is(err, lock.ErrUnavailable) {
								t.Error(err)
								return
							}
						}
					})
				}
				wg.Wait()
				if applied != 1 {
					t.Fatalf("%d callers got the claim, want 1", applied)
				}
			}
		})
	}
}

// Server timeouts abort the current call cleanly, and later calls succeed.
func TestTimeouts(t *testing.T) {
	p := servers.Postgres(t)
	for state, set := range map[string]string{
		"57014 statement_timeout": "statement_timeout = '2s'",
		"55P03 lock_timeout":      "lock_timeout = '2s'",
	} {
		t.Run(state, func(t *testing.T) {
			s, database := openAsUser(t, p, set)
			change := storetest.Begin("e")
			storetest.MustApply(t, s, change)
			c := session(t, p.URL(database))
			exec(t, c, "BEGIN")
			exec(t, c, "SELECT FROM once.oncegate_claims FOR UPDATE")
			if _, err := s.Apply(t.Context(), []lock.Change{storetest.Settle(change)}); !errors.Is(err, lock.ErrUnavailable) {
				t.Errorf("Apply on a locked row = %v, want ErrUnavailable", err)
			}
			exec(t, c, "ROLLBACK")
			storetest.MustApply(t, s, storetest.Settle(change))
		})
	}
	t.Run("idle_in_transaction_session_timeout has no effect", func(t *testing.T) {
		s, _ := openAsUser(t, p, "idle_in_transaction_session_timeout = '1ms'")
		for i := range 50 {
			c := storetest.Begin(fmt.Sprint(i))
			storetest.MustApply(t, s, c)
			storetest.MustApply(t, s, storetest.Settle(c))
		}
	})
	t.Run("57P05 idle_session_timeout", func(t *testing.T) {
		s, database := openAsUser(t, p, "idle_session_timeout = '500ms'")
		c := session(t, p.URL(database))
		for i := range 2 {
			storetest.MustApply(t, s, storetest.Begin(fmt.Sprint(i)))
			testenv.Eventually(t, "the store's sessions have ended", func() bool {
				var n int
				err := c.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE usename = $1", database).Scan(&n)
				if err != nil {
					t.Fatal(err)
				}
				return n == 0
			})
		}
	})
}

// Options.Schema takes precedence over the search path.
func TestSearchPath(t *testing.T) {
	p := servers.Postgres(t)
	t.Run("another table of the same name comes first", func(t *testing.T) {
		s, database := openAsUser(t, p, "search_path = shadow, once")
		p.Exec(t, database, "CREATE SCHEMA shadow; CREATE TABLE shadow.oncegate_claims (nothing int); "+
			"CREATE TABLE shadow.oncegate_migrations (version int); INSERT INTO shadow.oncegate_migrations VALUES (99); "+
			"GRANT USAGE ON SCHEMA shadow TO public; GRANT ALL ON ALL TABLES IN SCHEMA shadow TO public")
		c := storetest.Begin("e")
		storetest.MustApply(t, s, c)
		storetest.MustApply(t, s, storetest.Settle(c))
		if _, err := s.Count(t.Context(), "shop"); err != nil {
			t.Error(err)
		}
	})
	t.Run("no schema at all", func(t *testing.T) {
		database := p.Database(t)
		p.Exec(t, database, "ALTER DATABASE "+database+" SET search_path = ''")
		s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := s.Read(ctx, []lock.Key{{}}); !errors.Is(err, lock.ErrUnusable) {
			t.Errorf("Read without a schema = %v, want ErrUnusable", err)
		}
	})
	t.Run("explicit schema with an empty search path", func(t *testing.T) {
		s, _ := openAsUser(t, p, "search_path = ''")
		c := storetest.Begin("e")
		storetest.MustApply(t, s, c)
		storetest.MustApply(t, s, storetest.Settle(c))
		if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
			t.Error(err)
		}
		if got := storetest.Weaknesses(t, s); got != "" {
			t.Errorf("unexpected Check result %q", got)
		}
	})
}

func TestAnotherDateStyle(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	p.Exec(t, database, "ALTER DATABASE "+database+" SET datestyle = 'German, DMY'")
	s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
	for _, key := range []string{"a", "b", "c"} {
		storetest.MustApply(t, s, storetest.Begin(key))
	}
	running := lock.Filter{Namespace: "shop", State: lock.StateRunning, SeenWithin: time.Hour}
	if found, err := s.List(t.Context(), running, lock.Cursor{}, 9); len(found) != 3 {
		t.Errorf("listed %d claims, want 3 (error: %v)", len(found), err)
	}
	if now, err := s.Now(t.Context()); err != nil || time.Since(now).Abs() > time.Minute {
		t.Errorf("Now = %v, %v; want the current time", now, err)
	}
	p.Exec(t, database, "UPDATE oncegate_claims SET state = 2, expires_at = now()")
	if err := janitor.Purge(t.Context(), s, "shop", 2, janitor.MinPurgeRate, func(int) {}); err != nil {
		t.Error(err)
	}
	if n := stored(t, p.URL(database), "oncegate_claims"); n != 0 {
		t.Errorf("%d records remain after the purge", n)
	}
}
