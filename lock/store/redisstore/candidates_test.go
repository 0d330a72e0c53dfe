package redisstore

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
)

// nthKey returns keys that are sorted by n.
func nthKey(n int) lock.Cursor {
	key := lock.Cursor{Scope: "stripe"}
	binary.BigEndian.PutUint32(key.Digest[:], uint32(n))
	return key
}

func TestCandidatesAreTheFirstKeysAfterTheCursor(t *testing.T) {
	const first, last = 10, 9 + maxCandidates
	c := candidates{after: nthKey(first - 1)}
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(5 * maxCandidates / 2) {
		c.add(nthKey(n))
		if n%100 == 0 {
			c.add(nthKey(n)) // SCAN may repeat a key
		}
	}
	c.trim()
	if len(c.keys) != maxCandidates || !c.more {
		t.Fatalf("got %d keys and more = %t, want %d and true", len(c.keys), c.more, maxCandidates)
	}
	for i, key := range c.keys {
		if key != nthKey(first+i) {
			t.Fatalf("key %d is %v, want %v", i, key, nthKey(first+i))
		}
	}
	for after, want := range map[int]int{first - 2: 0, first - 1: maxCandidates, last - 1: 1, last: 0} {
		if rest, ok := c.from(nthKey(after)); ok != (want > 0) || ok && len(rest.keys) != want {
			t.Errorf("after key %d: got %d keys and ok = %t, want %d keys", after, len(rest.keys), ok, want)
		}
	}
}

func TestScanIsKeptOnlyWhileItsListingContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache scanCache
		f := &lock.Filter{Namespace: "shop", Listing: 1}
		cache.keep(f, candidates{keys: make([]lock.Cursor, 1000)})
		for _, step := range []struct {
			pause time.Duration
			kept  bool
		}{{keepScanFor - time.Second, true}, {keepScanFor - time.Second, true}, {keepScanFor + time.Second, false}} {
			time.Sleep(step.pause)
			if _, kept := cache.resume(f, lock.Cursor{}); kept != step.kept {
				t.Errorf("after a pause of %v: kept = %t, want %t", step.pause, kept, step.kept)
			}
		}
	})
}
