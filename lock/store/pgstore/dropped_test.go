//go:build integration

package pgstore_test

import (
	"errors"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// An app that shares the database may drop our tables, for example with Laravel's
// migrate:fresh.
func TestTableDropped(t *testing.T) {
	p := servers.Postgres(t)
	for name, statement := range map[string]string{
		"claims table": `DROP TABLE oncegate_claims`,
		"all tables":   `DROP TABLE oncegate_claims, oncegate_migrations`,
		"the schema":   `DROP SCHEMA public CASCADE; CREATE SCHEMA public`,
	} {
		t.Run(name, func(t *testing.T) {
			database := p.Database(t)
			s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
			storetest.Dropped(t, s, func() { p.Exec(t, database, statement) })
		})
	}
	t.Run("NoMigrate does not recreate the table", func(t *testing.T) {
		database := p.Database(t)
		if err := openWithCleanup(t, pgstore.Options{URL: p.URL(database)}).Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		s := openWithCleanup(t, pgstore.Options{URL: p.URL(database), NoMigrate: true})
		storetest.MustApply(t, s, storetest.Begin("e"))
		p.Exec(t, database, `DROP TABLE oncegate_claims`)
		for range 3 {
			if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("f")}); !errors.Is(err, lock.ErrUnusable) {
				t.Errorf("unexpected error: %v", err)
			}
		}
		if _, err := s.Check(t.Context()); !errors.Is(err, lock.ErrUnusable) {
			t.Errorf("check: %v", err)
		}
	})
}
