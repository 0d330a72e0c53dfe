// Package callguard is what each call of a store on a server goes through: Close waits for
// it, its tables are there, reads and writes leave each other room, and a connection that turns
// out to be lost costs it no more than a second try.
package callguard

import (
	"context"
	"fmt"
	"sync"

	"oncegate/lock"
	"oncegate/lock/lazyinit"
)

// ErrClosed is what a call after Close returns. It is an ErrUnavailable.
var ErrClosed = fmt.Errorf("the store was closed: %w", lock.ErrUnavailable)

// Calls counts the calls under way. The zero value is ready; it is safe for
// concurrent use.
type Calls struct {
	mu     sync.Mutex // guards closed, and orders under.Add before under.Wait
	closed bool
	under  sync.WaitGroup
}

// Begin announces a call; its end calls done. It fails after Close.
func (c *Calls) Begin() (done func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	c.under.Add(1)
	return c.under.Done, nil
}

// Close lets no further call begin, waits for those under way, and reports
// whether it was the first to close.
func (c *Calls) Close() (first bool) {
	c.mu.Lock()
	first = !c.closed
	c.closed = true
	c.mu.Unlock()
	c.under.Wait()
	return first
}

// A Wrapper is Calls of a store with a pool of connections. Its fields do not change
// once it is used; its methods are safe for concurrent use.
type Wrapper struct {
	Calls
	// Failed makes the store's error of its library's, and says what was being done.
	Failed func(doing string, err error) error
	// Prepare sees to the tables before the first call, and again after one whose
	// error is one of Gone: they are not there any more. Nil: there are none.
	Prepare func(ctx context.Context) error
	Gone    func(error) bool

	ready         *lazyinit.Setup
	reads, writes chan struct{} // as many as may go on at a time
}

// Pool says how many connections there are: a quarter of them, and at least one,
// are not for reads, and one is not for writes. To be called before all others.
func (w *Wrapper) Pool(connections int) {
	w.reads, w.writes = make(chan struct{}, connections-max(1, connections/4)), make(chan struct{}, connections-1)
	w.ready = lazyinit.New()
}

// Write makes a call. Where f says that its connection was lost it is called once
// more, so it must be safe to repeat.
func (w *Wrapper) Write(ctx context.Context, doing string, f func() (lost bool, err error)) error {
	return w.call(ctx, w.writes, doing, f)
}

// Read is Write on a connection that is not reserved for writing.
func (w *Wrapper) Read(ctx context.Context, doing string, f func() (lost bool, err error)) error {
	return w.call(ctx, w.reads, doing, f)
}

func (w *Wrapper) call(ctx context.Context, room chan struct{}, doing string, f func() (lost bool, err error)) error {
	select {
	case room <- struct{}{}:
		defer func() { <-room }()
	case <-ctx.Done():
		return w.Failed(doing, ctx.Err())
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
	err = w.Twice(ctx, doing, f)
	if err != nil && w.Prepare != nil && w.Gone(err) {
		w.ready.Forget()
	}
	return err
}

// Twice is Write without what goes before it.
func (w *Wrapper) Twice(ctx context.Context, doing string, f func() (lost bool, err error)) error {
	if err := ctx.Err(); err != nil {
		return w.Failed(doing, err)
	}
	lost, err := f()
	if err != nil && lost && ctx.Err() == nil {
		_, err = f()
	}
	if err != nil {
		return w.Failed(doing, err)
	}
	return nil
}

// Forget has the tables seen to again by the next call.
func (w *Wrapper) Forget() { w.ready.Forget() }
