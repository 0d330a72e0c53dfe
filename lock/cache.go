package lock

import (
	"slices"
	"sync"
	"time"
)

// CacheTTL is how long a done claim is cached. An operator's decision waits this long before
// it returns, so that no replica still replays the old response afterwards.
const CacheTTL = 2 * time.Second

// Cached returns the decision for a delivery if all of its events are done and in the cache.
func (g *Gate) Cached(req *Request) (d Decision, ok bool) {
	if req.Reopenings != nil {
		return Decision{}, false
	}
	var first *Record
	differs := false
	for i := range req.Items {
		r := g.cache.get(req.Items[i].Key)
		if r == nil {
			return Decision{}, false
		}
		if i == 0 {
			first = r
		}
		differs = differs || req.Differs(&req.Items[i], r)
	}
	if req.Mismatches(first) {
		return mismatchDecision(first), true
	}
	d = replayDecision(first)
	d.Differs = differs
	return d, true
}

// A doneCache caches done claims briefly, so that a burst of duplicates does not load the
// store. New entries go into young. When young is full or older than CacheTTL, it replaces
// old, whose entries are all evicted at once.
type doneCache struct {
	limit int64 // in bytes, for both maps together

	mu         sync.Mutex // guards the fields below
	young, old map[Key]cacheEntry
	youngSince time.Time
	youngBytes int64
}

type cacheEntry struct {
	record *Record
	at     time.Time
}

// put caches r if it is done. Its TTL starts at the time at, when the store call that
// returned it was sent. A record whose retention ends within the TTL is not cached.
func (c *doneCache) put(r *Record, at time.Time) {
	const overhead = 768 // a Record, its tags and its map entry
	size := int64(overhead + len(r.Text) + len(r.Response.Header) + len(r.Response.Body))
	expiresSoon := r.Expires() && r.Retain < CacheTTL
	if r.State != StateDone || size > c.limit/2 || expiresSoon {
		return
	}
	// Copy the response, which may share its memory with the much larger request.
	kept := *r
	kept.Request = nil
	kept.Detail = Detail{}
	kept.Response.Header = slices.Clone(r.Response.Header)
	kept.Response.Body = slices.Clone(r.Response.Body)

	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.find(r.Key); !e.at.Before(at) {
		return
	}
	if c.youngBytes+size > c.limit/2 || time.Since(c.youngSince) >= CacheTTL {
		c.old = c.young
		c.young = make(map[Key]cacheEntry)
		c.youngSince = time.Now()
		c.youngBytes = 0
	}
	c.young[r.Key] = cacheEntry{&kept, at}
	c.youngBytes += size
}

// get returns the cached record for k, or nil. The caller must not modify it.
func (c *doneCache) get(k Key) *Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.find(k); time.Since(e.at) < CacheTTL {
		return e.record
	}
	return nil
}

// find returns the newest entry for k, or the zero entry. The caller must hold c.mu.
func (c *doneCache) find(k Key) cacheEntry {
	if e, ok := c.young[k]; ok {
		return e
	}
	return c.old[k]
}
