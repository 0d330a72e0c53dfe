package object

import (
	"context"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

const (
	// MaxPageLock is the longest that a page request can hold a lock.
	MaxPageLock = 15 * time.Second
	// pageBackoff is how long page requests skip locks after one of them found the store slow.
	pageBackoff = 5 * time.Second
)

// AwaitPage acquires locks for a page request, which is an ordinary request to the app that
// has no claim. It returns a function that releases them and may be called more than once.
//
// It never fails. The page continues without a lock if the wait times out, ctx ends or the
// store is slow. Deliveries have priority over pages.
func (l *Locker) AwaitPage(ctx context.Context, namespace, name string, locks []Lock) (end func()) {
	done, ok := l.gate.Track()
	if !ok {
		return func() {}
	}
	s := l.newSet(namespace, locks, holder{Type: Page, Name: name}, &lock.Policy{Lease: MaxPageLock})
	since := time.Now()
	for _, st := range s.locks {
		s.count(st, s.awaitForPage(ctx, st, since))
	}
	held, end := context.WithTimeout(l.gate.Context(), MaxPageLock)
	context.AfterFunc(held, func() {
		defer done()
		s.giveBack(s.locks)
	})
	return end
}

func (s *set) awaitForPage(ctx context.Context, st *state, since time.Time) Result {
	for result := Taken; ; result = Waited {
		if s.locker.pagesSkip() {
			return Skipped
		}
		if !s.locker.queues.wanted(st.key()) && s.tryForPage(st) != nil {
			return Skipped
		}
		if st.held() {
			return result
		}
		if left := st.Wait - time.Since(since); left <= 0 || !sleep.For(ctx, min(2*poll, left)) {
			return Bypassed
		}
	}
}

// pagesSkip reports whether page requests should not try to take locks now.
func (l *Locker) pagesSkip() bool {
	if l.gate.Context().Err() != nil {
		return true
	}
	slow := l.slowForPage.Load()
	return slow != nil && time.Since(*slow) < pageBackoff
}

// tryForPage acquires the lock for a page request if it is free. If the store is slow to
// respond, all such requests skip locking for the duration pageBackoff.
func (s *set) tryForPage(st *state) error {
	slow := time.AfterFunc(s.locker.client.Timeout()/8, func() { s.locker.slowForPage.Store(new(time.Now())) })
	defer slow.Stop()
	if !st.free() {
		if err := s.refresh(st); err != nil {
			return err
		}
	}
	return s.takeIfFree(st)
}
