// Package batcher combines concurrent calls to a lock.Store into shared round trips.
package batcher

import (
	"context"
	"time"

	"oncegate/lock"
)

// New returns a store that batches calls to store. Calls that arrive during a round trip are
// sent together in the next one, so that they share a commit. An idle store is called
// immediately. A call that is too large for one round trip is split into several.
//
// Reads and writes have separate queues, and updates go before inserts. Polling duplicates
// and new events therefore cannot delay renewals and settles.
//
// A call fails with context.DeadlineExceeded after timeout, or at its context's deadline if
// that is earlier. The call that sends a round trip also waits for the store to return.
// Canceling a call does not cancel its round trip, so it neither breaks a connection nor affects
// other callers. If the store rejects a combined round trip or panics, each call is retried
// separately.
//
// The result implements lock.Reporter.
func New(store lock.Store, timeout time.Duration) lock.Store {
	b := &batcher{store: store, report: func(lock.RoundTrip) {}}
	report := func(t lock.RoundTrip) { b.report(t) }
	b.writes = batchQueue[lock.Change, lock.Result]{
		timeout: timeout, report: report, writes: true,
		roundTrip: store.Apply,
		key:       func(c *lock.Change) *lock.Key { return &c.Next.Key },
		urgent:    func(c *lock.Change) bool { return c.Expect != lock.None },
		size:      (*lock.Change).Size,
	}
	b.reads = batchQueue[lock.Key, lock.Record]{
		timeout: timeout, report: report,
		roundTrip: store.Read,
		urgent:    func(*lock.Key) bool { return false },
		size:      func(*lock.Key) int { return 64 },
	}
	return b
}

type batcher struct {
	store  lock.Store
	writes batchQueue[lock.Change, lock.Result]
	reads  batchQueue[lock.Key, lock.Record]
	report func(lock.RoundTrip)
}

// Report implements lock.Reporter.
func (b *batcher) Report(f func(lock.RoundTrip)) { b.report = f }

// Apply implements lock.Store.
func (b *batcher) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	return b.writes.do(ctx, batch)
}

// Read implements lock.Store.
func (b *batcher) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	return b.reads.do(ctx, keys)
}

// Close closes the underlying store.
func (b *batcher) Close() error { return b.store.Close() }

// A PanicError means that the store panicked during a round trip. The changes may or may not
// have been applied. The panic value is omitted because it may contain request data.
type PanicError struct {
	Stack string // for the log
}

func (*PanicError) Error() string {
	return "a store call panicked; this is a bug in oncegate, and the log contains the stack trace"
}

// Unwrap returns lock.ErrUnusable. The batcher then retries each call of the batch
// separately. The Gate treats the error as a store outage, so it retries the write unchanged
// instead of removing its request or response body.
func (*PanicError) Unwrap() error { return lock.ErrUnusable }
