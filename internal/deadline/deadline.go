// Package deadline lets concurrent requests share a timeout context, which avoids creating a
// timer for each request.
package deadline

import (
	"context"
	"sync/atomic"
	"time"
)

// A Shared returns the same context to callers that arrive at nearly the same time. It is
// safe for concurrent use.
type Shared struct {
	parent  context.Context
	timeout time.Duration
	last    atomic.Pointer[sharedContext]
}

type sharedContext struct {
	ctx     context.Context
	created time.Time
}

// New returns a Shared whose contexts end with parent, or after timeout.
func New(parent context.Context, timeout time.Duration) *Shared {
	return &Shared{parent: parent, timeout: timeout}
}

// Context returns a context that expires after the timeout, or up to 1% earlier. The caller
// cannot cancel it, because other callers may be using it.
func (s *Shared) Context() context.Context {
	last := s.last.Load()
	if last == nil || time.Since(last.created) > min(max(20*time.Millisecond, s.timeout/1000), s.timeout/100) {
		created := time.Now()
		ctx, cancel := context.WithTimeout(s.parent, s.timeout)
		_ = cancel // the shared context is released when it expires
		last = &sharedContext{ctx, created}
		s.last.Store(last)
	}
	return last.ctx
}
