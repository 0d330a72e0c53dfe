// Package deadline spares each request a timer and a context of its own.
package deadline

import (
	"context"
	"sync/atomic"
	"time"
)

// A Shared hands one context to all who ask within a moment. It is safe for concurrent use.
type Shared struct {
	parent  context.Context
	timeout time.Duration
	last    atomic.Pointer[issue]
}

type issue struct {
	ctx  context.Context
	made time.Time
}

// New returns a Shared whose contexts end with parent, or after timeout.
func New(parent context.Context, timeout time.Duration) *Shared {
	return &Shared{parent: parent, timeout: timeout}
}

// Context returns one that ends after the timeout, or a moment sooner: 20 ms, but a thousandth of
// the timeout at least and a hundredth at most. Nobody can end it before that, and its end wakes
// a thread.
func (s *Shared) Context() context.Context {
	last := s.last.Load()
	if last == nil || time.Since(last.made) > min(max(20*time.Millisecond, s.timeout/1000), s.timeout/100) {
		made := time.Now()
		ctx, cancel := context.WithTimeout(s.parent, s.timeout)
		_ = cancel // it is everybody's, and ends by itself
		last = &issue{ctx, made}
		s.last.Store(last)
	}
	return last.ctx
}
