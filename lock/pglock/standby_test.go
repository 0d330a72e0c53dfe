//go:build integration

package pglock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

// While the synchronous standby is down, a change can time out after it has committed
// locally. Resending it must fail too, because it is still not replicated.
func TestSynchronousStandby(t *testing.T) {
	server := testenv.Postgres(t)
	database := server.Database(t)
	s := openWithCleanup(t, pglock.Options{URL: server.URL(database)})
	begun := locktest.Begin("begun")
	locktest.MustApply(t, s, begun)
	admin := session(t, server.URL(database))
	standby := func(name string) {
		t.Helper()
		exec(t, admin, "ALTER SYSTEM SET synchronous_standby_names = '"+name+"'")
		exec(t, admin, "SELECT pg_reload_conf()")
		for now := ""; now != name; {
			if err := session(t, server.URL(database)).QueryRow(t.Context(), "SHOW synchronous_standby_names").Scan(&now); err != nil {
				t.Fatal(err)
			}
		}
	}
	exec(t, admin, "SET synchronous_commit = local")
	standby("away")
	// Commits wait for the standby only after PostgreSQL's checkpointer process has reloaded
	// synchronous_standby_names. Running checkpoints ensures that it has.
	exec(t, admin, "CHECKPOINT")
	exec(t, admin, "CHECKPOINT")
	for _, c := range []lock.Change{locktest.Begin("new"), locktest.Settle(begun)} {
		for again := false; ; {
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			if _, err := s.Apply(ctx, []lock.Change{c}); !errors.Is(err, lock.ErrUnavailable) {
				t.Errorf("Apply of %s (resent: %t) = %v, want ErrUnavailable", c.Next.Text, again, err)
			}
			cancel()
			if again {
				break
			}
			got, err := s.Read(t.Context(), []lock.Key{c.Next.Key})
			if err != nil {
				t.Fatal(err)
			}
			again = got[0].Version == c.Next.Version // committed locally
		}
	}
	locktest.Unreplicated(t, s)
	standby("")
	locktest.MustApply(t, s, locktest.Begin("another"))
}
