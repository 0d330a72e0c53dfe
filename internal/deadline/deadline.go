// Package deadline spares each request a timer and a context of its own.
package deadline

import (
	"context"
	"sync/atomic"
	"time"
)

// A Shared hands one context to all who ask for the same within a moment. The zero value is
// ready; it is safe for concurrent use.
type Shared struct{ last atomic.Pointer[issue] }

type issue struct {
	parent, ctx context.Context
	timeout     time.Duration
	made        time.Time
}

// After returns a context that ends with parent, or after timeout or a thousandth sooner.
// Nobody can end it before that, so about a thousand exist at most.
func (s *Shared) After(parent context.Context, timeout time.Duration) context.Context {
	last := s.last.Load()
	if last == nil || last.parent != parent || last.timeout != timeout || time.Since(last.made) > timeout/1000 {
		last = &issue{parent: parent, timeout: timeout, made: time.Now()}
		ctx, cancel := context.WithTimeout(parent, timeout)
		last.ctx, _ = ctx, cancel // it is everybody's, and ends by itself
		s.last.Store(last)
	}
	return last.ctx
}
