//go:build integration

package pglock_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

// runningKeys lists the running claims, page by page.
func runningKeys(t *testing.T, lists *pglock.Store, limit int) string {
	t.Helper()
	var texts []string
	for after := (lock.Cursor{}); ; {
		page, err := lists.List(t.Context(), lock.Filter{Namespace: "shop", State: lock.StateRunning}, after, limit)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range page {
			texts = append(texts, r.Text)
			after = lock.Cursor{Scope: r.Scope, Digest: r.Digest}
		}
		if len(page) < limit {
			slices.Sort(texts)
			return strings.Join(texts, " ")
		}
	}
}

// Repeated listings of running claims must stay correct, although the store rechecks only
// the claims that it has cached and those that started recently.
func TestListRunning(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	lists, works := openWithCleanup(t, pglock.Options{URL: p.URL(database)}), openWithCleanup(t, pglock.Options{URL: p.URL(database)})
	want := func(texts string) {
		t.Helper()
		if got := runningKeys(t, lists, 2); got != texts {
			t.Errorf("listed %q, want %q", got, texts)
		}
	}
	// passed makes all claims look an hour older, so that the store's search for recently
	// started claims no longer finds them.
	passed := func() {
		p.Exec(t, database, "UPDATE oncegate_claims SET opened_at = opened_at - interval '1 hour'")
	}
	a, b, c, d, e := locktest.Begin("a"), locktest.Begin("b"), locktest.Begin("c"), locktest.Begin("d"), locktest.Begin("e")
	want("")
	locktest.MustApply(t, works, a, b, c, d)
	want("a b c d")
	passed()
	want("a b c d")
	done := locktest.Settle(b)
	locktest.MustApply(t, works, done, locktest.Settle(d))
	want("a c")
	passed()
	locktest.MustApply(t, works, e)
	want("a c e")
	passed()
	again := done // simulate an operator's retry
	again.Expect, again.Next.Version = done.Next.Version, lock.NewVersion()
	again.Next.State, again.Next.Attempt = lock.StateRunning, 2
	locktest.MustApply(t, works, again)
	want("a b c e")
	passed()
	var many []lock.Change
	for i := range 1200 { // more than keysPerQuery
		many = append(many, locktest.Begin(fmt.Sprintf("m%04d", i)))
	}
	locktest.MustApply(t, works, many...)
	if n := len(strings.Fields(runningKeys(t, lists, 100))); n != 1204 {
		t.Errorf("listed %d claims, want 1204", n)
	}
	passed()
	for i := range many {
		many[i] = locktest.Settle(many[i])
	}
	locktest.MustApply(t, works, many...)
	want("a b c e")
}

// After Purge has scanned the whole table, it does nothing for a while, so frequent calls do
// not load the database.
func TestPurgePauses(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	s := openWithCleanup(t, pglock.Options{URL: p.URL(database)})
	var batch []lock.Change
	for i := range 6000 { // enough for several steps
		c := locktest.Settle(locktest.Begin(fmt.Sprint(i)))
		c.Expect = lock.None
		batch = append(batch, c)
		if len(batch) == 500 {
			locktest.MustApply(t, s, batch...)
			batch = nil
		}
	}
	p.Exec(t, database, "UPDATE oncegate_claims SET expires_at = now() - interval '1 s' WHERE get_byte(digest, 0) % 2 = 0")
	var expired, removed int
	c := session(t, p.URL(database))
	if err := c.QueryRow(t.Context(), "SELECT count(*) FROM oncegate_claims WHERE expires_at < now()").Scan(&expired); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	for more := true; more; {
		p, err := s.Purge(t.Context(), "shop", 1000)
		if err != nil {
			t.Fatal(err)
		}
		removed, more = removed+p.Removed, p.More
	}
	if removed != expired {
		t.Errorf("%d of %d were removed", removed, expired)
	}
	if pause := s.NextPurge("shop").Sub(start); pause < 15*time.Second {
		t.Errorf("the pause is only %v with about 3000 rows remaining", pause)
	}
	p.Exec(t, database, "UPDATE oncegate_claims SET expires_at = now() - interval '1 s'")
	if p, err := s.Purge(t.Context(), "shop", 1000); err != nil || p != (lock.PurgeResult{}) {
		t.Errorf("Purge directly after a pass = %+v, %v; want no work", p, err)
	}
	other := openWithCleanup(t, pglock.Options{URL: p.URL(database)})
	if p, err := other.Purge(t.Context(), "shop", 1000); err != nil || p != (lock.PurgeResult{Removed: 1000, More: true}) {
		t.Errorf("another store's first step did %+v; %v", p, err)
	}
}

func TestRecentIncludesRenewedClaims(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	s := openWithCleanup(t, pglock.Options{URL: p.URL(database)})
	long := locktest.Begin("long")
	locktest.MustApply(t, s, long, locktest.Begin("abandoned"))
	p.Exec(t, database, "UPDATE oncegate_claims SET opened_at = opened_at - interval '1 hour'")
	long.Expect, long.Next.Version = long.Next.Version, lock.NewVersion()
	locktest.MustApply(t, s, long)
	found, err := s.List(t.Context(), lock.Filter{Namespace: "shop", State: lock.StateRunning, Recent: true}, lock.Cursor{}, 9)
	if err != nil || len(found) != 1 || found[0].Text != "long" {
		t.Errorf("%+v, %v", found, err)
	}
}

// A replica stops listing running claims while another replica does the maintenance. When it
// lists them again, it must find the claims that started in the meantime.
func TestListRunningAfterAPause(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	s := openWithCleanup(t, pglock.Options{URL: p.URL(database)})
	runningKeys(t, s, 9)
	locktest.MustApply(t, s, locktest.Begin("meanwhile"))
	p.Exec(t, database, "UPDATE oncegate_claims SET opened_at = opened_at - interval '20 min'")
	s.AgeRunningSet("shop", 30*time.Minute)
	if got := runningKeys(t, s, 9); got != "meanwhile" {
		t.Errorf("listed %q", got)
	}
}

func TestSlowCommitIsListed(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	s := openWithCleanup(t, pglock.Options{URL: p.URL(database)})
	runningKeys(t, s, 9)
	locktest.MustApply(t, s, locktest.Begin("slow"))
	p.Exec(t, database, "UPDATE oncegate_claims SET opened_at = opened_at - interval '59.5 s'")
	testenv.Eventually(t, "the claim is listed", func() bool { return runningKeys(t, s, 9) == "slow" })
}
