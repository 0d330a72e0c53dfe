//go:build integration

package mysqlstore_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// Routine calls must not scan the done claims.
func TestRoutineCallsUseIndexes(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s, admin := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}), raw(t, server.DSN(database))
	storetest.FillRoutine(t, s)
	exec(t, admin, fmt.Sprintf(`INSERT INTO oncegate_claims
		SELECT namespace, scope, unhex(sha2(seq, 256)), first_seen, last_seen, written_at, lease_until, runs_until,
			expires_at, due_at, role, state, format, version, cause, key_text, tags, record, response_body, request
		FROM (SELECT * FROM oncegate_claims WHERE state = 2 LIMIT 1) done, seq_1_to_%d`, storetest.Crowd))
	exec(t, admin, "SET GLOBAL userstat = 1", "FLUSH TABLE_STATISTICS")
	storetest.Routine(t, s)

	var read int
	err := admin.QueryRow(`SELECT rows_read FROM information_schema.table_statistics
		WHERE table_schema = database() AND table_name = 'oncegate_claims'`).Scan(&read)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("read %d rows with %d done claims", read, storetest.Crowd)
	if read >= storetest.Crowd/2 {
		t.Error("a call scanned the done claims")
	}
}

func TestPageOfReleasedClaimsDoesNotReadTheOthers(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s, admin := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}), raw(t, server.DSN(database))
	const claims, limit = 5000, 10
	changes := make([]lock.Change, claims)
	for i := range changes {
		changes[i].Next = lock.Record{Key: lock.KeyOf("shop", "stripe", fmt.Sprint(i)), State: lock.StateReleased, Version: lock.NewVersion(), Retain: time.Hour}
	}
	for batch := range slices.Chunk(changes, 100) {
		if _, err := s.Apply(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
	pageReads := func() (n int) {
		err := admin.QueryRow(`SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_read_requests'`).Scan(new(string), &n)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}

	// The counter includes the server's background work, so take the lowest of several differences.
	fewest := math.MaxInt
	for range 5 {
		before := pageReads()
		page, err := s.List(t.Context(), lock.Filter{Namespace: "shop", State: lock.StateReleased}, lock.Cursor{}, limit)
		if err != nil || len(page) != limit {
			t.Fatalf("got %d records and the error %v, want %d", len(page), err, limit)
		}
		fewest = min(fewest, pageReads()-before)
	}
	t.Logf("a listing read %d pages with %d released claims", fewest, claims)
	if fewest >= claims {
		t.Error("the listing looked up every released claim")
	}
}

// Released claims have their own query.
func TestReleasedClaimsAreListedInOrder(t *testing.T) {
	server := servers.MariaDB(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t))})
	var changes []lock.Change
	var want []lock.Cursor
	for i := range 40 {
		r := lock.Record{Text: fmt.Sprint(i), State: lock.StateReleased, Version: lock.NewVersion(), Retain: time.Duration(i+1) * time.Hour}
		r.Key = lock.KeyOf("shop", []string{"paddle", "stripe"}[i%2], r.Text)
		if i%3 > 0 {
			r.Cause = lock.CauseResponded
			want = append(want, r.Cursor())
		}
		other := r
		other.Namespace = "other"
		changes = append(changes, lock.Change{Next: r}, lock.Change{Next: other})
	}
	if _, err := s.Apply(t.Context(), changes); err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(want, func(a, b lock.Cursor) int {
		return cmp.Or(cmp.Compare(a.Scope, b.Scope), bytes.Compare(a.Digest[:], b.Digest[:]))
	})

	var got []lock.Cursor
	filter := lock.Filter{Namespace: "shop", State: lock.StateReleased, Cause: lock.CauseResponded}
	for page, err := range lock.Pages(t.Context(), s, filter, lock.Cursor{}, 4) {
		if err != nil {
			t.Fatal(err)
		}
		for i := range page {
			got = append(got, page[i].Cursor())
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("listed %v, want %v", got, want)
	}
}
