//go:build integration

package redisstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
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

// Each health check lists up to 2,000 unfinished events, whose requests may not fit in memory.
func TestListingDoesNotKeepRequestsInMemory(t *testing.T) {
	const events, size = 32, 1 << 20
	s := openWithCleanup(t, redisstore.Options{URL: testenv.Redis(t).URL})
	for i := range events {
		c := storetest.Begin(fmt.Sprint(i))
		c.Next.Request = make([]byte, size)
		c.Next.Detail.Private = []byte("detail")
		storetest.MustApply(t, s, c)
	}
	liveHeap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := liveHeap()
	listed, err := s.List(t.Context(), lock.Filter{Namespace: "shop", State: lock.StateRunning}, lock.Cursor{}, events)
	if err != nil || len(listed) != events {
		t.Fatalf("List = %d records, %v; want %d", len(listed), err, events)
	}
	if kept, limit := liveHeap()-before, int64(events*size/4); kept > limit {
		t.Errorf("the listing keeps %d bytes in memory, want at most %d", kept, limit)
	}
	runtime.KeepAlive(listed)
}

func TestListingIncludesLargeAndSmallRecordsInOrder(t *testing.T) {
	const events = 40
	s := openWithCleanup(t, redisstore.Options{URL: testenv.Redis(t).URL})
	var want []lock.Key
	for i := range events {
		c := storetest.Begin(fmt.Sprint(i))
		c.Next.Request = make([]byte, 1+i%2*100_000)
		storetest.MustApply(t, s, c)
		want = append(want, c.Next.Key)
	}
	slices.SortFunc(want, func(a, b lock.Key) int { return bytes.Compare(a.Digest[:], b.Digest[:]) })
	listed, err := s.List(t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, events)
	if err != nil || len(listed) != events {
		t.Fatalf("List = %d records, %v; want %d", len(listed), err, events)
	}
	for i := range listed {
		if r := &listed[i]; r.Key != want[i] || len(r.Request) != 1 {
			t.Errorf("record %d has the key %v and a request of %d bytes, want %v and one byte", i, r.Key, len(r.Request), want[i])
		}
	}
}
