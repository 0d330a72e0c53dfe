// Package batcher lets one round trip to a store of claims carry what many callers ask
// at the same time.
package batcher

import (
	"context"
	"time"

	"oncegate/lock"
)

// New returns a store that gathers: while one round trip is under way, what
// others ask in the meantime waits and goes together in the next one, so
// that many settles share one commit. An idle store is called at once, by the
// caller itself, and so is one that is mostly idle, by up to three writers at a time.
// Where batches are mostly large, a small one first lets others run, who may be about to ask.
// Reads and writes have a queue each, and among writes those that change a record go before
// those that make one: so neither who waits nor who begins holds up those who renew and settle.
// What is too much for one round trip, such as the claims of a large batch, makes several, one
// after the other.
//
// A call ends with context.DeadlineExceeded after timeout, or at its context's deadline if
// that is sooner, whether or not the context is ever done: callers need no timers.
//
// A round trip runs on a context of its own: a caller that goes
// away neither breaks a connection nor fails the others. Where the store
// refuses a round trip of several callers, each is tried alone: one's bad change is
// not the others' failure. So too where it panics: see PanicError.
//
// It is a lock.Reporter, and a lock.Watcher where the store is one.
func New(store lock.Store, timeout time.Duration) lock.Store {
	return newBatcher(store, timeout, maxOvertaking)
}

// NewSerial is New for a store with one writer, where a write that overtook would wait all the
// same, and share no commit.
func NewSerial(store lock.Store, timeout time.Duration) lock.Store {
	return newBatcher(store, timeout, 0)
}

func newBatcher(store lock.Store, timeout time.Duration, overtakers int) lock.Store {
	g := &batcher{store: store, report: func(lock.RoundTrip) {}}
	report := func(t lock.RoundTrip) { g.report(t) }
	g.writes = batchQueue[lock.Change, lock.Result]{
		timeout: timeout, report: report, writes: true, overtakers: overtakers,
		roundTrip: store.Apply,
		key:       func(c *lock.Change) *lock.Key { return &c.Next.Key },
		urgent:    func(c *lock.Change) bool { return c.Expect != lock.None },
		size:      (*lock.Change).Size,
	}
	g.reads = batchQueue[lock.Key, lock.Record]{
		timeout: timeout, report: report,
		roundTrip: store.Read,
		urgent:    func(*lock.Key) bool { return false },
		size:      func(*lock.Key) int { return 64 },
	}
	if w, ok := store.(lock.Watcher); ok {
		return &watchingBatcher{g, w}
	}
	return g
}

// A batcher is a Store that gathers what its callers ask.
type batcher struct {
	store  lock.Store
	writes batchQueue[lock.Change, lock.Result]
	reads  batchQueue[lock.Key, lock.Record]
	report func(lock.RoundTrip)
}

// A watchingBatcher is a batcher on a store that tells of others' changes.
type watchingBatcher struct {
	*batcher
	lock.Watcher
}

// Report implements lock.Reporter.
func (g *batcher) Report(f func(lock.RoundTrip)) { g.report = f }

// Apply implements lock.Store.
func (g *batcher) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	return g.writes.do(ctx, batch)
}

// Read implements lock.Store.
func (g *batcher) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	return g.reads.do(ctx, keys)
}

// Close implements lock.Store: it closes the store below.
func (g *batcher) Close() error { return g.store.Close() }
