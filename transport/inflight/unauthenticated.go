package inflight

import (
	"context"
	"time"
)

// An UnauthenticatedLimiter limits concurrent requests that reach the app without a
// signature. A connection cannot be evicted while it waits for the app, so these requests
// could otherwise lock out verified deliveries.
//
// The zero value has no limit. All methods except Limit are safe for concurrent use.
type UnauthenticatedLimiter struct {
	slots chan struct{} // nil means no limit
	evict func() bool   // closes a stalled connection; may be nil
}

// Limit allows unauthenticated requests to use seven eighths of the connections. evict, if
// not nil, closes a stalled connection and reports whether it found one.
func (s *UnauthenticatedLimiter) Limit(connections int, evict func() bool) {
	s.slots, s.evict = nil, evict
	if connections > 0 {
		s.slots = make(chan struct{}, connections/8*7)
	}
}

// These limit the wait for an evicted request to free its slot, in total and per eviction.
const (
	evictTime     = time.Second
	evictInterval = 50 * time.Millisecond
)

// Enter reserves a slot, evicting stalled connections if necessary. If it returns true, the
// caller must call Leave.
func (s *UnauthenticatedLimiter) Enter(ctx context.Context) bool {
	if s.slots == nil {
		return true
	}
	select {
	case s.slots <- struct{}{}:
		return true
	default:
	}
	limit := time.Now().Add(evictTime)
	// The evicted connection may belong to a signed delivery, which does not count against
	// this limit. Several evictions may therefore be needed to free a slot.
	for s.evict != nil && s.evict() && time.Now().Before(limit) {
		again := time.NewTimer(evictInterval)
		select {
		case s.slots <- struct{}{}:
			again.Stop()
			return true
		case <-ctx.Done():
			again.Stop()
			return false
		case <-again.C:
		}
	}
	return false
}

// Leave releases a slot reserved by Enter.
func (s *UnauthenticatedLimiter) Leave() {
	if s.slots != nil {
		<-s.slots
	}
}

// Len returns the number of slots in use.
func (s *UnauthenticatedLimiter) Len() int { return len(s.slots) }
