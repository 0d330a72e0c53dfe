//go:build integration

package pgstore_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// While the synchronous standby is down, a change can time out after it has committed
// locally. Resending it must fail too, because it is still not replicated.
func TestSynchronousStandby(t *testing.T) {
	server := testenv.Postgres(t)
	database := server.Database(t)
	s := openWithCleanup(t, pgstore.Options{URL: server.URL(database)})
	begun := storetest.Begin("begun")
	storetest.MustApply(t, s, begun)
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
	for _, c := range []lock.Change{storetest.Begin("new"), storetest.Settle(begun)} {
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
	storetest.Unreplicated(t, s)
	standby("")
	storetest.MustApply(t, s, storetest.Begin("another"))
}

// PostgreSQL reports success for such a commit, although a failover would lose it.
func TestCommitFailsIfItsWaitForTheStandbyIsCanceled(t *testing.T) {
	url := testenv.Postgres(t, "synchronous_standby_names=away").URL("postgres")
	if err := openWithCleanup(t, pgstore.Options{URL: url + "&synchronous_commit=local"}).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	admin := session(t, url)
	exec(t, admin, "CHECKPOINT") // ensures that the checkpointer has read the setting
	s := openWithCleanup(t, pgstore.Options{URL: url})
	c := storetest.Begin("new")
	for _, call := range []string{"first", "repeated"} {
		result := make(chan error, 1)
		go func() {
			_, err := s.Apply(t.Context(), []lock.Change{c})
			result <- err
		}()
		testenv.Eventually(t, "Apply returns", func() bool {
			exec(t, admin, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			return len(result) > 0
		})
		if err := <-result; !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("%s Apply = %v, want ErrUnavailable", call, err)
		}
	}
	if _, err := s.Read(t.Context(), []lock.Key{c.Next.Key}); err != nil {
		t.Errorf("the next call failed too: %v", err)
	}
}

func TestStoreSkipsAStandbyInItsURL(t *testing.T) {
	primary := testenv.Postgres(t)
	url := primary.Standby(t).FailoverURL(primary, "postgres")
	storetest.MustApply(t, openWithCleanup(t, pgstore.Options{URL: url}), storetest.Begin("new"))
}

// A duplicate that finds its event in the inbox is acknowledged, so the event must have reached the
// standby. A duplicate of a done event loses nothing in a failover, and needs no commit.
func TestOnlyADuplicateOfAnUnfinishedInboxEventWaitsForTheStandby(t *testing.T) {
	url := testenv.Postgres(t, "synchronous_standby_names=away").URL("postgres")
	local := openWithCleanup(t, pgstore.Options{URL: url + "&synchronous_commit=local"})
	done, pending := storetest.Begin("done"), storetest.Begin("pending")
	pending.Next.State = lock.StateAccepted
	pending.Next.Flags |= lock.FlagAcknowledged
	storetest.MustApply(t, local, done, pending)
	storetest.MustApply(t, local, storetest.Settle(done))
	admin := session(t, url)
	exec(t, admin, "CHECKPOINT") // ensures that the checkpointer has read the setting

	s := openWithCleanup(t, pgstore.Options{URL: url})
	for event, want := range map[string]error{"done": nil, "pending": lock.ErrUnavailable} {
		result := make(chan error, 1)
		go func() {
			_, err := s.Apply(t.Context(), []lock.Change{storetest.Begin(event)})
			result <- err
		}()
		testenv.Eventually(t, "Apply returns", func() bool {
			exec(t, admin, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			return len(result) > 0
		})
		if err := <-result; !errors.Is(err, want) {
			t.Errorf("Apply of a duplicate of the %s event = %v, want %v", event, err, want)
		}
	}
}
