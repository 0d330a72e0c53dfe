//go:build integration

package redisstore_test

import (
	"errors"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

// A value above proto-max-bulk-len must fail with ErrTooLarge instead of looking like an
// outage.
func TestValueTooLarge(t *testing.T) {
	server := testenv.Redis(t, "proto-max-bulk-len 1mb")
	s := openWithCleanup(t, redisstore.Options{URL: server.URL, MaxRecordSize: 8 << 20})
	found, err := s.Check(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(found) != 1 || found[0].Name != "packet" {
		t.Errorf("Check = %v, want only the packet weakness", found)
	}
	c := storetest.Begin("e")
	storetest.MustApply(t, s, c)
	large := storetest.Settle(c)
	large.Next.Response.Body = make([]byte, 2<<20)
	if _, err := s.Apply(t.Context(), []lock.Change{large}); !errors.Is(err, lock.ErrTooLarge) || errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("unexpected error: %v", err)
	}
	storetest.MustApply(t, s, storetest.Settle(c))
}
