package lock

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestCache(t *testing.T) {
	record := func(id string, body int) *Record {
		return &Record{Key: KeyOf("n", "s", id), Text: id, State: StateDone, Response: StoredResponse{Body: make([]byte, body)}}
	}
	held := func(c *doneCache) int64 {
		n := 0
		for _, e := range slices.Concat(slices.Collect(maps.Values(c.young)), slices.Collect(maps.Values(c.old))) {
			n += len(e.record.Response.Body)
		}
		return int64(n)
	}
	t.Run("the size is limited by evicting the oldest records", func(t *testing.T) {
		c := &doneCache{limit: 10 << 10}
		for i := range 100 {
			c.put(record(string(rune('A'+i)), 1000), time.Now())
			c.get(KeyOf("n", "s", string(rune('A'+i-3))))
			if n := held(c); n > c.limit {
				t.Fatalf("%d bytes", n)
			}
		}
		if c.get(KeyOf("n", "s", "A")) != nil {
			t.Error("the oldest record is still cached")
		}
		if c.get(KeyOf("n", "s", string(rune('A'+99)))) == nil {
			t.Error("the newest record is not cached")
		}
	})
	t.Run("large, unfinished and stale records are not cached", func(t *testing.T) {
		c := &doneCache{limit: 4 << 10}
		c.put(record("a", 2000), time.Now())
		c.put(record("b", 0), time.Now().Add(-CacheTTL))
		r := record("c", 0)
		r.State = StateReleased
		c.put(r, time.Now())
		for _, id := range []string{"a", "b", "c"} {
			if c.get(KeyOf("n", "s", id)) != nil {
				t.Errorf("%s is cached", id)
			}
		}
	})
	t.Run("the same record is stored only once", func(t *testing.T) {
		c := &doneCache{limit: 1 << 20}
		at := time.Now()
		for range 100 {
			c.put(record("a", 100), at)
		}
		if n := held(c); n != 100 || c.youngBytes > 1000 {
			t.Errorf("%d bytes, counted as %d", n, c.youngBytes)
		}
	})
	t.Run("size zero disables the cache", func(t *testing.T) {
		c := &doneCache{limit: 0}
		c.put(record("a", 0), time.Now())
		if c.get(KeyOf("n", "s", "a")) != nil {
			t.Error("the record was cached")
		}
	})
}

func TestCacheReturnsRecordsUntilTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &doneCache{limit: 1 << 20}
		var put []*Record
		for i := range 40 { // through several generations
			r := &Record{
				Key: KeyOf("n", "s", strconv.Itoa(i)), State: StateDone, Version: NewVersion(), Tags: []string{"a=b"},
				Response: StoredResponse{Status: 200, Body: Seal([]byte{byte(i)})}, Ages: Ages{FirstSeen: 3, LastSeen: 2, Written: 1},
			}
			c.put(r, time.Now())
			put = append(put, r)
			for j, want := range put {
				got := c.get(want.Key)
				if i-j >= 8 {
					want = nil
				}
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("after %d/8 of the TTL: got %+v, want %+v", i-j, got, want)
				}
			}
			time.Sleep(CacheTTL / 8)
		}
	})
}
