// Package quota limits how many new events each replica claims in a scope. It bounds the storage
// of a route on which anyone can create claims.
//
// Each scope has a token bucket in memory, which refills evenly over a day. New events are
// therefore claimed again soon after a flood ends. Unknown claims never expire, so a scope that
// has too many of them gets no quota until an operator resolves them.
package quota

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"oncegate/lock"
)

const (
	day = 24 * time.Hour
	// maxSize is the size in bytes of the largest request that is claimed. A request may be
	// stored with its claim.
	maxSize = 32 << 10
	// maxRecent is how many events a bucket remembers.
	maxRecent = 32
	// maxUnknown is the number of unknown claims at which a scope gets no quota, unless its
	// limit is lower. They are counted at most once in recountAfter.
	maxUnknown   = 1000
	recountAfter = time.Minute
)

// The reasons for which an event must not be claimed.
var (
	ErrUsedUp   = errors.New("the route has reached max_daily_events")
	ErrTooLarge = errors.New("the request exceeds 32 KiB, which is the most that a route with max_daily_events claims")
)

// A Counter counts new events. It is safe for concurrent use.
type Counter struct {
	client  *lock.Client
	catalog lock.Catalog

	mu      sync.Mutex
	buckets map[string]*bucket // by scope
}

// New returns a Counter for the claims in the client's store. catalog lists that store.
func New(c *lock.Client, catalog lock.Catalog) *Counter {
	return &Counter{client: c, catalog: catalog, buckets: map[string]*bucket{}}
}

// A Request describes an event that is about to be claimed.
type Request struct {
	Key lock.Key
	// Size is the size of the event's request in bytes.
	Size int
	// Limit is the size of the scope's bucket, and the number of tokens that it gains in a day.
	// It may change between calls.
	Limit int
	// Retention is how long the scope keeps a claim after its last change.
	Retention time.Duration
}

// Take returns nil if the event already has a claim, or if it has received a token. Otherwise it
// returns ErrUsedUp, ErrTooLarge or a store error. It takes at most the store timeout.
func (c *Counter) Take(req Request) error {
	ctx := c.client.Deadline()
	records, err := c.client.Read(ctx, []lock.Key{req.Key})
	if err != nil {
		return err
	}
	if claim := &records[0]; claim.Exists() {
		// Each failed attempt extends a claim's retention, so a sender could keep any number
		// of claims alive by repeating them.
		if claim.State == lock.StateReleased && claim.FirstSeen > req.Retention {
			return ErrUsedUp
		}
		return nil
	}
	if req.Size > maxSize {
		return ErrTooLarge
	}

	b := c.bucketOf(req)
	b.recount.Do(func() {
		tooMany := min(req.Limit, maxUnknown)
		filter := lock.Filter{Namespace: req.Key.Namespace, Scope: req.Key.Scope, State: lock.StateUnknown}
		var unknown []lock.Record
		if unknown, err = c.catalog.List(ctx, filter, lock.Cursor{}, tooMany); err == nil {
			b.tooManyUnknown.Store(len(unknown) == tooMany)
		}
	})
	if err != nil {
		return err
	}
	if b.tooManyUnknown.Load() || !b.take(req) {
		return ErrUsedUp
	}
	return nil
}

// bucketOf returns the bucket of the request's scope. A new bucket is full.
func (c *Counter) bucketOf(req Request) *bucket {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.buckets[req.Key.Scope]
	if b == nil {
		b = &bucket{tokens: rate.NewLimiter(perDay(req.Limit), req.Limit)}
		b.recount.Interval = recountAfter
		c.buckets[req.Key.Scope] = b
	}
	return b
}

func perDay(n int) rate.Limit { return rate.Limit(float64(n) / day.Seconds()) }

// A bucket is the quota of one scope.
type bucket struct {
	recount        rate.Sometimes // updates tooManyUnknown
	tooManyUnknown atomic.Bool

	mu     sync.Mutex // guards the fields below
	tokens *rate.Limiter
	// recent lists the events that received a token last, oldest first. Their copies may arrive
	// before the claim exists, and must not need a token of their own.
	recent []lock.Digest
}

// take reports whether the event has received a token, now or recently.
func (b *bucket) take(req Request) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.Contains(b.recent, req.Key.Digest) {
		return true
	}
	b.tokens.SetLimit(perDay(req.Limit))
	b.tokens.SetBurst(req.Limit)
	if !b.tokens.Allow() {
		return false
	}
	b.recent = append(b.recent, req.Key.Digest)
	b.recent = b.recent[max(0, len(b.recent)-maxRecent):]
	return true
}
