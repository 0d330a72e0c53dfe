//go:build integration

package mysqllock_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
)

func TestOneStatement(t *testing.T) {
	server := testenv.MariaDB(t) // a private server, because the counters are global
	database := server.Database(t)
	s, db := openWithCleanup(t, mysqllock.Options{URL: server.URL(database)}), raw(t, server.DSN(database))
	statements := func() (n int) {
		const sum = "SELECT sum(variable_value) FROM information_schema.global_status WHERE variable_name IN ('COM_BEGIN', 'COM_INSERT', 'COM_REPLACE')"
		if err := db.QueryRow(sum).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	one, two := locktest.Begin("one"), locktest.Begin("two")
	locktest.MustApply(t, s, one)
	before := statements()
	locktest.MustApply(t, s, locktest.Settle(one), two)
	if n := statements() - before; n != 1 {
		t.Errorf("a settle and a begin took %d statements, want 1", n)
	}

	wrongVersion := locktest.Settle(one)
	wrongVersion.Expect = two.Next.Version
	for name, rejected := range map[string]lock.Change{
		"a second begin": locktest.Begin("one"), "a second settle": locktest.Settle(one),
		"another record's version": wrongVersion, "a settle of a missing record": locktest.Settle(locktest.Begin("none")),
	} {
		t.Run(name, func(t *testing.T) {
			other := locktest.Begin("beside " + name)
			locktest.MustApply(t, s, other)
			rows, settle := stored(t, db), locktest.Settle(other)
			results, err := s.Apply(t.Context(), []lock.Change{rejected, settle})
			if err != nil || results[0].Applied(rejected) || !results[1].Applied(settle) || stored(t, db) != rows {
				t.Errorf("Apply = %+v, %v; got %d rows, want %d", results, err, stored(t, db), rows)
			}
		})
	}
}
