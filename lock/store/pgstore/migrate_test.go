//go:build integration

package pgstore_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

func TestMigrate(t *testing.T) {
	p := servers.Postgres(t)
	t.Run("ten replicas that start at once", func(t *testing.T) {
		database := p.Database(t)
		var wg sync.WaitGroup
		for range 10 {
			s := openWithCleanup(t, pgstore.Options{URL: p.URL(database), Schema: "once", Pool: 2})
			wg.Go(func() {
				if _, err := s.Read(t.Context(), []lock.Key{{}}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		var n int
		err := session(t, p.URL(database)).QueryRow(t.Context(), "SELECT count(*) FROM once.oncegate_migrations").Scan(&n)
		if err != nil || n != 1 {
			t.Errorf("got %d migrations, want 1 (error: %v)", n, err)
		}
	})
	t.Run("NoMigrate requires an explicit Migrate", func(t *testing.T) {
		database := p.Database(t)
		s := openWithCleanup(t, pgstore.Options{URL: p.URL(database), NoMigrate: true})
		if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("e")}); !errors.Is(err, lock.ErrUnusable) {
			t.Fatal(err)
		}
		if err := s.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		storetest.MustApply(t, s, storetest.Begin("e"))
	})
	t.Run("serving needs no DDL privileges", func(t *testing.T) { testLimitedPrivileges(t, p) })
	t.Run("an older release works with a newer schema", func(t *testing.T) { testNewerSchema(t, p) })
	t.Run("a dropped table is reported", func(t *testing.T) {
		database := p.Database(t)
		s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
		storetest.MustApply(t, s, storetest.Begin("e"))
		p.Exec(t, database, "DROP TABLE oncegate_claims")
		if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("f")}); !errors.Is(err, lock.ErrUnusable) {
			t.Fatal(err)
		}
	})
}

func testLimitedPrivileges(t *testing.T, p *testenv.PostgresServer) {
	database := p.Database(t)
	if err := openWithCleanup(t, pgstore.Options{URL: p.URL(database), Schema: "once"}).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.Exec(t, database, "CREATE ROLE "+database+" LOGIN PASSWORD 'one'; GRANT USAGE ON SCHEMA once TO "+database+
		"; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA once TO "+database)
	t.Cleanup(func() { p.Exec(t, database, "DROP OWNED BY "+database+"; DROP ROLE "+database) })
	s := openWithCleanup(t, pgstore.Options{URL: strings.Replace(p.URL(database), "once:once@", database+":one@", 1), Schema: "once"})
	c := storetest.Begin("e")
	storetest.MustApply(t, s, c)
	storetest.MustApply(t, s, storetest.Settle(c))
	if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
		t.Error(err)
	}
	if found, err := s.Check(t.Context()); err != nil || len(found) > 0 {
		t.Errorf("check: %v, %v", found, err)
	}
}

func testNewerSchema(t *testing.T, p *testenv.PostgresServer) {
	database := p.Database(t)
	before := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
	c := storetest.Begin("e")
	storetest.MustApply(t, before, c)
	p.Exec(t, database, `INSERT INTO oncegate_migrations (version) VALUES (1000);
			ALTER TABLE oncegate_claims ADD COLUMN later integer NOT NULL DEFAULT 7;
			CREATE INDEX ON oncegate_claims (later)`)
	after := openWithCleanup(t, pgstore.Options{URL: p.URL(database), NoMigrate: true})
	for i, s := range []*pgstore.Store{before, after} {
		storetest.MustApply(t, s, storetest.Begin(fmt.Sprint("of ", i)))
		c = storetest.Settle(c)
		storetest.MustApply(t, s, c)
		got, err := s.Read(t.Context(), []lock.Key{c.Next.Key})
		if err != nil || got[0].Version != c.Next.Version {
			t.Errorf("read: %v", err)
		}
		if all, err := s.List(t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, 10); err != nil || len(all) != 2+i {
			t.Errorf("listed %d, %v", len(all), err)
		}
		if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
			t.Error(err)
		}
		if found, err := s.Check(t.Context()); err != nil || len(found) > 0 {
			t.Errorf("check: %v, %v", found, err)
		}
	}
}

func TestCheck(t *testing.T) {
	names := func(s *pgstore.Store) string {
		found, err := s.Check(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var all []string
		for _, w := range found {
			all = append(all, w.Name)
		}
		return strings.Join(all, " ")
	}
	sound := servers.Postgres(t)
	if got := names(openWithCleanup(t, pgstore.Options{URL: sound.URL(sound.Database(t))})); got != "" {
		t.Errorf("Check reported %s for a correctly configured server", got)
	}
	// Hosted servers turn full_page_writes off where their storage writes whole pages.
	weak := testenv.Postgres(t, "fsync=off", "full_page_writes=off", "synchronous_commit=off")
	database := weak.Database(t)
	s := openWithCleanup(t, pgstore.Options{URL: weak.URL(database)})
	if got := names(s); got != "fsync synchronous_commit" {
		t.Errorf("with unsafe server settings, Check reported %q", got)
	}
	weak.Exec(t, database, "ALTER TABLE oncegate_claims SET UNLOGGED; "+
		"ALTER DATABASE "+database+" SET default_transaction_isolation = 'serializable'; "+
		"ALTER DATABASE "+database+" SET default_transaction_read_only = on; "+
		"ALTER DATABASE "+database+" SET synchronous_commit = on")
	if got := names(openWithCleanup(t, pgstore.Options{URL: weak.URL(database)})); got != "fsync isolation read_only unlogged" {
		t.Errorf("with unsafe database settings, Check reported %q", got)
	}
}
