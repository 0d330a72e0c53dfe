package pglock_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

// B24: no statement may take as long as it takes to read the table, and no call either. At its
// end lies a claim whose holder has been gone for an hour.
func TestLargeTable(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	lapsed := locktest.Begin("lapsed")
	locktest.MustApply(t, opened(t, pglock.Options{URL: p.URL(database)}), lapsed)
	p.Exec(t, database, `UPDATE oncegate_claims SET opened_at = now() - interval '1 h', lease_until = now() - interval '1 h';
		INSERT INTO oncegate_claims
		SELECT first_seen, last_seen, written_at, opened_at - interval '1 d' + i * interval '1 ms', lease_until, runs_until,
			now() + interval '1 d', due_at, role, 2, mark, waiting, namespace, scope, int8send(i) || substr(digest, 9), version, reason, key_text
		FROM oncegate_claims, generate_series(1, 400000) i;
		ANALYZE oncegate_claims`)
	hurried := pglock.Options{URL: p.URL(database) + "&statement_timeout=20&max_parallel_workers_per_gather=0"}

	t.Run("a listing is whole, or fails; it waits for no walk but the first", func(t *testing.T) {
		s := opened(t, hurried)
		if n := listedInHaste(t, s); n != 1 {
			t.Fatalf("%d are listed", n)
		}
		missed := locktest.Begin("missed")
		locktest.MustApply(t, s, missed)
		defer locktest.MustApply(t, s, locktest.Settle(missed))
		p.Exec(t, database, `UPDATE oncegate_claims SET opened_at = now() - interval '5 h' WHERE opened_at > now() - interval '10 min'`)
		s.LookedEarlier("shop", 2*time.Hour)
		if n := listedInHaste(t, s); n != 1 {
			t.Errorf("%d are listed: it has waited for the hourly walk", n)
		}
		testenv.Eventually(t, "that walk finds what was missed", func() bool { return listedInHaste(t, s) == 2 })
	})
	t.Run("it is swept and counted", func(t *testing.T) {
		s := opened(t, hurried)
		var unknown atomic.Int64
		b := lock.StartBackground(locktest.Gate(t, s, time.Second), s, lock.BackgroundOptions{
			Namespace: "shop", Lease: time.Second, FiguresEvery: 100 * time.Millisecond,
			RetryWindows: map[string]time.Duration{"stripe": time.Hour},
			Figures: func(f *lock.Figures) {
				if f != nil {
					unknown.Store(int64(f.Claims[lock.ScopeState{Scope: "stripe", State: lock.StateUnknown}]))
				}
			},
		})
		defer b.Close()
		testenv.Eventually(t, "it is unknown", func() bool { return unknown.Load() == 1 })
	})
}

// listedInHaste counts what is running by the first of many short calls that does not fail.
func listedInHaste(t *testing.T, s *pglock.Store) (n int) {
	testenv.Eventually(t, "a listing ends", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		found, err := s.List(ctx, lock.Filter{Namespace: "shop", State: lock.StateRunning}, lock.Cursor{}, 9)
		n = len(found)
		return err == nil
	})
	return n
}
