//go:build integration

package pgstore_test

import (
	"bytes"
	"crypto/rand"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

func TestUnchangedRequestIsNotStoredAgain(t *testing.T) {
	p := servers.Postgres(t)
	url := p.URL(p.Database(t))
	s := openWithCleanup(t, pgstore.Options{URL: url})
	begun := storetest.Begin("event")
	begun.Next.Request = make([]byte, 1<<20)
	rand.Read(begun.Next.Request)
	storetest.MustApply(t, s, begun)
	conn := session(t, url)
	tableSize := func() (size int) {
		if err := conn.QueryRow(t.Context(), "SELECT pg_table_size('oncegate_claims')").Scan(&size); err != nil {
			t.Fatal(err)
		}
		return size
	}
	before := tableSize()

	renewed := lock.Change{Expect: begun.Next.Version, Next: begun.Next}
	renewed.Next.Version = lock.NewVersion()
	storetest.MustApply(t, s, renewed)
	if grown := tableSize() - before; grown > 1<<19 {
		t.Errorf("the update added %d bytes to the table, want no second copy of the request", grown)
	}
	records, err := s.Read(t.Context(), []lock.Key{begun.Next.Key})
	if err != nil || !bytes.Equal(records[0].Request, begun.Next.Request) {
		t.Errorf("the request changed (error: %v)", err)
	}
}
