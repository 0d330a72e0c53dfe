// Package storekit contains the logic that store drivers share.
//
//   - [Calls] makes Close wait for running calls. [Wrapper] also reserves connections for reads
//     and for writes, retries once after a lost connection, and shares the open connections while
//     the server is full.
//   - [Setup] creates tables on first use.
//   - [Moments] converts between a record's durations and times on the store's clock.
//   - [SortedIndexes] and [CompareKeys] define the order of keys.
package storekit

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"oncegate/lock"
)

// ErrClosed is returned by calls after Close. It wraps lock.ErrUnavailable.
var ErrClosed = fmt.Errorf("the store was closed: %w", lock.ErrUnavailable)

// MaxIdleTime is how long a SQL store keeps an unused connection. It is short, because many replicas
// may share a server with the app. It exceeds the five seconds between a replica's heartbeats, so
// that an idle replica keeps one connection.
const MaxIdleTime = 6 * time.Second

// fullPause is how long a pool stays smaller after a full server has refused a connection.
const fullPause = time.Second

// Calls tracks the calls in progress. The zero value is ready to use. It is safe for
// concurrent use.
type Calls struct {
	mu     sync.Mutex // guards closed, and orders active.Add before active.Wait
	closed bool
	active sync.WaitGroup
}

// Begin registers a call, which must call done when it finishes. It returns ErrClosed after
// Close.
func (c *Calls) Begin() (done func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	c.active.Add(1)
	return c.active.Done, nil
}

// Close rejects new calls and waits for running ones. It reports whether this was the first
// Close.
func (c *Calls) Close() (first bool) {
	c.mu.Lock()
	first = !c.closed
	c.closed = true
	c.mu.Unlock()
	c.active.Wait()
	return first
}

// A Wrapper extends Calls for a store with a connection pool. Its fields must not change
// after first use. Its methods are safe for concurrent use.
type Wrapper struct {
	Calls
	// Failed converts a driver error from the operation op to a store error.
	Failed func(op string, err error) error
	// Prepare, if not nil, creates or checks the tables before the first call. It runs again
	// after an error for which Gone reports that the tables are missing.
	Prepare func(ctx context.Context) error
	Gone    func(error) bool
	// Full, if not nil, reports whether an error means that the server allows no more connections,
	// although the pool has some. The call then waits for one of those.
	Full func(error) bool

	ready         *Setup
	reads, writes chan struct{} // semaphores that limit concurrent calls
	connections   chan struct{} // a semaphore for the whole pool; used only with Full
}

// Pool sets the size of the connection pool, and must be called before the other methods. A
// quarter of the connections, but at least one, are reserved for writes. One connection is
// reserved for reads.
func (w *Wrapper) Pool(connections int) {
	w.reads = make(chan struct{}, connections-max(1, connections/4))
	w.writes = make(chan struct{}, connections-1)
	w.connections = make(chan struct{}, connections)
	w.ready = NewSetup()
}

// Write runs f when a connection is available for writing. If f reports a lost connection,
// it is called once more, so it must be idempotent.
func (w *Wrapper) Write(ctx context.Context, op string, f func() (lost bool, err error)) error {
	return w.call(ctx, w.writes, op, f)
}

// Read is like Write, but does not use the connections reserved for writes.
func (w *Wrapper) Read(ctx context.Context, op string, f func() (lost bool, err error)) error {
	return w.call(ctx, w.reads, op, f)
}

func (w *Wrapper) call(ctx context.Context, slots chan struct{}, op string, f func() (lost bool, err error)) error {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return w.Failed(op, ctx.Err())
	}
	done, err := w.Begin()
	if err != nil {
		return err
	}
	defer done()
	if w.Prepare != nil {
		if err := w.ready.Do(ctx, func() error { return w.Prepare(ctx) }); err != nil {
			return err
		}
	}
	err = w.Twice(ctx, op, f)
	if err != nil && w.Prepare != nil && w.Gone(err) {
		w.ready.Forget()
	}
	return err
}

// Twice calls f, and calls it once more if f reports a lost connection. Unlike Write, it
// does not respect reserved connections, register the call with Begin, or run Prepare.
func (w *Wrapper) Twice(ctx context.Context, op string, f func() (lost bool, err error)) error {
	if err := ctx.Err(); err != nil {
		return w.Failed(op, err)
	}
	lost, err := w.share(ctx, f)
	if err != nil && lost && ctx.Err() == nil {
		_, err = w.share(ctx, f)
	}
	if err != nil {
		return w.Failed(op, err)
	}
	return nil
}

// share calls f until it gets a connection. Each refusal by a full server takes a place in the pool
// away for a while, so that calls queue for the open connections instead of asking for more.
func (w *Wrapper) share(ctx context.Context, f func() (lost bool, err error)) (lost bool, err error) {
	if w.Full == nil {
		return f()
	}
	release := func() { <-w.connections }
	try := func() (refused bool) {
		defer func() { // also if f panics
			if !refused {
				release()
			}
		}()
		lost, err = f()
		return err != nil && w.Full(err)
	}
	for {
		select {
		case w.connections <- struct{}{}:
		case <-ctx.Done():
			return false, cmp.Or(err, ctx.Err())
		}
		if refused := try(); !refused {
			return lost, err
		}
		time.AfterFunc(fullPause, release)
	}
}

// Forget makes the next call run Prepare again.
func (w *Wrapper) Forget() { w.ready.Forget() }
