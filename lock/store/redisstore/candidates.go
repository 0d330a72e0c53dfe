package redisstore

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
	"unique"

	"oncegate/lock"
)

const (
	// maxCandidates is the most keys that one scan returns, which bounds its memory at about 25 MB. If
	// a listing needs more keys, it scans again.
	maxCandidates = 250_000
	// keepScanFor is how long the result of a scan is kept for the next page of its listing.
	keepScanFor = time.Minute
)

// candidates are the first keys after a cursor that may match a filter.
type candidates struct {
	after lock.Cursor
	keys  []lock.Cursor // sorted
	more  bool          // further keys follow the last one
}

// candidates returns the keys after the cursor that may match f.
func (s *Store) candidates(ctx context.Context, f *lock.Filter, after lock.Cursor) (candidates, error) {
	c := candidates{after: after}
	take := func(text string) {
		k, ok := s.parseKey(text)
		if ok && k.Namespace == f.Namespace && (f.Scope == "" || k.Scope == f.Scope) {
			c.add(lock.Cursor{Scope: unique.Make(k.Scope).Value(), Digest: k.Digest})
		}
	}
	var err error
	switch {
	case f.State == lock.StateAccepted, f.State == lock.StateDead:
		err = s.inboxKeys(ctx, f, take)
	case f.LeaseExpired, f.State == lock.StateRunning, f.State.Waiting():
		err = s.indexed(ctx, f, take)
	default:
		if rest, ok := s.lastScan.resume(f, after); ok {
			return rest, nil
		}
		if err = s.scan(ctx, f.Namespace, take); err == nil {
			c.trim()
			s.lastScan.keep(f, c)
		}
		return c, err
	}
	c.trim()
	return c, err
}

// add adds a key, in any order. Call trim after the last one.
func (c *candidates) add(key lock.Cursor) {
	if compareCursors(key, c.after) <= 0 {
		return
	}
	if c.more && compareCursors(key, c.keys[maxCandidates-1]) >= 0 {
		return // trim would remove it
	}
	c.keys = append(c.keys, key)
	if len(c.keys) >= 2*maxCandidates {
		c.trim()
	}
}

// trim sorts the keys, removes duplicates, and keeps the first maxCandidates.
func (c *candidates) trim() {
	slices.SortFunc(c.keys, compareCursors)
	c.keys = slices.Compact(c.keys)
	if len(c.keys) > maxCandidates {
		c.keys = c.keys[:maxCandidates]
		c.more = true
	}
}

// from returns the candidates after another cursor. ok is false if c does not have them.
func (c *candidates) from(after lock.Cursor) (rest candidates, ok bool) {
	i, found := slices.BinarySearchFunc(c.keys, after, compareCursors)
	if found {
		i++
	}
	tooEarly := compareCursors(after, c.after) < 0
	tooLate := c.more && i == len(c.keys)
	return candidates{after, c.keys[i:], c.more}, !tooEarly && !tooLate
}

func compareCursors(a, b lock.Cursor) int {
	return cmp.Or(cmp.Compare(a.Scope, b.Scope), bytes.Compare(a.Digest[:], b.Digest[:]))
}

// A scanCache keeps the result of the latest scan. SCAN returns keys in no order, so without it
// each page of a listing would have to scan them all. It is safe for concurrent use.
type scanCache struct {
	mu     sync.Mutex
	of     scanID
	result candidates
	expiry *time.Timer // nil if there is no result
}

// A scanID has the fields of a filter on which the result of a scan depends.
type scanID struct {
	listing          lock.ListingID
	namespace, scope string
}

// keep saves the result of a scan for f. It ignores a small one, so that the routine listings of a
// small scope do not interrupt an export.
func (c *scanCache) keep(f *lock.Filter, result candidates) {
	if f.Listing == 0 || len(result.keys) <= perRead {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of = scanID{f.Listing, f.Namespace, f.Scope}
	c.result = result
	if c.expiry == nil {
		c.expiry = time.AfterFunc(keepScanFor, c.clear)
	}
	c.expiry.Reset(keepScanFor)
}

// resume returns the candidates after the cursor, if an earlier page of f's listing has found them.
func (c *scanCache) resume(f *lock.Filter, after lock.Cursor) (rest candidates, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.expiry == nil || c.of != (scanID{f.Listing, f.Namespace, f.Scope}) {
		return candidates{}, false
	}
	c.expiry.Reset(keepScanFor)
	return c.result.from(after)
}

func (c *scanCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.expiry != nil {
		c.expiry.Stop()
	}
	c.expiry = nil
	c.result = candidates{}
}
