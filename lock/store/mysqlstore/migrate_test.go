//go:build integration

package mysqlstore_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

func TestMigrate(t *testing.T) {
	server := servers.MariaDB(t)
	t.Run("ten replicas that start at once", func(t *testing.T) {
		database := server.Database(t)
		var wg sync.WaitGroup
		for i := range 10 {
			s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database), Pool: 2})
			wg.Go(func() {
				if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin(fmt.Sprint(i))}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		var n int
		err := raw(t, server.DSN(database)).QueryRow("SELECT count(*) FROM oncegate_migrations").Scan(&n)
		if err != nil || n != 1 {
			t.Errorf("got %d migrations, want 1 (error: %v)", n, err)
		}
	})
	t.Run("NoMigrate requires an explicit Migrate", func(t *testing.T) {
		s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t)), NoMigrate: true})
		if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("e")}); !errors.Is(err, lock.ErrUnusable) {
			t.Fatal(err)
		}
		if err := s.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		storetest.MustApply(t, s, storetest.Begin("e"))
	})
	t.Run("serving needs no DDL privileges", func(t *testing.T) {
		database := server.Database(t)
		if err := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}).Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		exec(t, raw(t, server.DSN(database)),
			fmt.Sprintf("CREATE USER '%s'@'%%' IDENTIFIED BY 'one'", database),
			fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %[1]s.* TO '%[1]s'@'%%'", database))
		s := openWithCleanup(t, mysqlstore.Options{URL: strings.Replace(server.URL(database), "once:once@", database+":one@", 1)})
		c := storetest.Begin("e")
		storetest.MustApply(t, s, c)
		storetest.MustApply(t, s, storetest.Settle(c))
		if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
			t.Error(err)
		}
		if found, err := s.Check(t.Context()); err != nil || len(found) > 0 {
			t.Errorf("check: %v, %v", found, err)
		}
	})
	t.Run("an older release works with a newer schema", func(t *testing.T) { testNewerSchema(t, server) })
}

func testNewerSchema(t *testing.T, server *testenv.MariaDBServer) {
	database := server.Database(t)
	before := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	c := storetest.Begin("e")
	storetest.MustApply(t, before, c)
	admin := raw(t, server.DSN(database))
	exec(t, admin, "INSERT INTO oncegate_migrations (version) VALUES (1000)")
	exec(t, admin, "ALTER TABLE oncegate_claims ADD COLUMN later INT NOT NULL DEFAULT 7, ADD KEY (later)")
	after := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database), NoMigrate: true})
	for i, s := range []*mysqlstore.Store{before, after} {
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
