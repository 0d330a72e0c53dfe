package batcher

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"oncegate/lock"
)

// A batchQueue batches either reads or writes, one round trip at a time. It has no
// goroutine. One of the callers, the leader, runs each round trip.
type batchQueue[Q, A any] struct {
	roundTrip func(context.Context, []Q) ([]A, error)
	key       func(*Q) *lock.Key // set if keys must be unique within a round trip
	urgent    func(*Q) bool      // reports whether an item has priority
	size      func(*Q) int
	timeout   time.Duration
	report    func(lock.RoundTrip)
	writes    bool

	mu      sync.Mutex  // guards the fields below and all calls
	leader  *call[Q, A] // nil if the queue is idle
	batch   batch[Q, A] // the current round trip; the leader reads it without mu
	waiting []*call[Q, A]
	timer   *time.Timer // runs expire
	alarm   time.Time   // when timer fires next, or zero
}

// A call is one caller's part of a round trip.
type call[Q, A any] struct {
	requested []Q
	bytes     int
	urgent    bool
	until     time.Time // the caller's deadline
	ended     bool
	reply[A]
	wake chan struct{} // signaled when the call ends or becomes the leader
}

type reply[A any] struct {
	results []A
	err     error
}

// end completes c with r, unless it has already ended. The caller must hold the queue's
// mutex.
func (c *call[Q, A]) end(r reply[A]) {
	if !c.ended {
		c.ended = true
		c.reply = r
		c.wake <- struct{}{}
	}
}

// do returns the results for requested, using as many round trips as necessary.
func (q *batchQueue[Q, A]) do(ctx context.Context, requested []Q) (results []A, err error) {
	for len(requested) > 0 {
		n, bytes := fitting(requested, q.size)
		r := q.join(ctx, requested[:n], bytes)
		if r.err != nil {
			return nil, r.err
		}
		if results == nil && n == len(requested) {
			return r.results, nil
		}
		results, requested = append(results, r.results...), requested[n:]
	}
	return results, nil
}

// join sends the items to the store, either alone or in a batch with other calls.
func (q *batchQueue[Q, A]) join(ctx context.Context, requested []Q, bytes int) reply[A] {
	if err := ctx.Err(); err != nil {
		return reply[A]{err: err}
	}
	until := time.Now().Add(q.timeout)
	if d, ok := ctx.Deadline(); ok && d.Before(until) {
		until = d
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	c := &call[Q, A]{requested: requested, bytes: bytes, urgent: q.urgent(&requested[0]), until: until, wake: make(chan struct{}, 1)}
	q.waiting = append(q.waiting, c)
	if q.leader == nil {
		q.leader = c
	} else {
		q.wait(ctx, c)
	}
	// This call was chosen to send the batch. Send it even if ctx has ended, because the
	// other calls in the batch are waiting for their results.
	if q.leader == c {
		q.flush(c)
	}
	return c.reply
}

// wait unlocks q.mu until c has ended or has been chosen to send the next batch.
func (q *batchQueue[Q, A]) wait(ctx context.Context, c *call[Q, A]) {
	q.expireAt(c.until)
	q.mu.Unlock()
	select {
	case <-c.wake:
		q.mu.Lock()
	case <-ctx.Done():
		q.mu.Lock()
		if q.leader != c {
			c.end(reply[A]{err: ctx.Err()})
			q.dropEnded()
		}
		<-c.wake
	}
}

func (q *batchQueue[Q, A]) dropEnded() {
	q.waiting = slices.DeleteFunc(q.waiting, func(c *call[Q, A]) bool { return c.ended })
}

// expireAt schedules expire to run no later than at. Newer calls usually have later
// deadlines, so the timer is rarely reset.
func (q *batchQueue[Q, A]) expireAt(at time.Time) {
	if !q.alarm.IsZero() && !at.Before(q.alarm) {
		return
	}
	q.alarm = at
	if q.timer == nil {
		q.timer = time.AfterFunc(time.Until(at), q.expire)
	} else {
		q.timer.Reset(time.Until(at))
	}
}

// expire fails the calls whose deadline has passed. It skips q.leader, the call that is
// sending the current batch, which ends when the store call returns.
func (q *batchQueue[Q, A]) expire() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.alarm = time.Time{}
	now := time.Now()
	for _, c := range slices.Concat(q.batch.calls, q.waiting) {
		switch {
		case c == q.leader || c.ended:
		case c.until.After(now):
			q.expireAt(c.until)
		default:
			c.end(reply[A]{err: context.DeadlineExceeded})
		}
	}
	q.dropEnded()
}

// flush sends the current batch to the store, with q.mu unlocked, and gives each call its
// results. It then wakes a waiting caller to send the next batch. leader is the current
// goroutine's own call.
func (q *batchQueue[Q, A]) flush(leader *call[Q, A]) {
	// Add the calls that arrived while this goroutine was waking up. The whole batch uses
	// this call's deadline, so leave out calls whose own deadline is much later.
	q.fill(leader.until.Add(q.timeout / 16))
	q.mu.Unlock()
	q.exchange(&q.batch, leader.until)
	q.mu.Lock()
	for i, c := range q.batch.calls {
		c.end(q.batch.replies[i])
	}
	q.batch = batch[Q, A]{}
	q.startNext()
}

// exchange sends a batch to the store and records a reply for each of its calls. If the
// store rejects the batch, exchange resends each call separately, so that one bad call does
// not fail the others.
func (q *batchQueue[Q, A]) exchange(b *batch[Q, A], until time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	results, err := q.send(ctx, b.requested)
	alone := err != nil && len(b.calls) > 1 && !errors.Is(err, lock.ErrUnavailable) && ctx.Err() == nil
	from := 0
	for _, c := range b.calls {
		r, to := reply[A]{err: err}, from+len(c.requested)
		switch {
		case alone:
			r.results, r.err = q.send(ctx, b.requested[from:to])
		case err == nil:
			r.results = results[from:to:to]
		}
		b.replies = append(b.replies, r)
		from = to
	}
}

// send makes one round trip and reports it.
func (q *batchQueue[Q, A]) send(ctx context.Context, requested []Q) (results []A, err error) {
	start := time.Now()
	defer func() {
		// Turn a panic in the store into an error. Otherwise it would crash the process or
		// leave the other calls waiting for this goroutine.
		if recover() != nil {
			err = &PanicError{Stack: string(debug.Stack())}
		}
		q.report(lock.RoundTrip{Writes: q.writes, N: len(requested), Took: time.Since(start), Err: err})
	}()
	return q.roundTrip(ctx, requested)
}

// startNext fills the next batch and wakes one of its callers to send it. The batch uses
// that caller's deadline, so startNext picks the caller whose deadline is latest.
func (q *batchQueue[Q, A]) startNext() {
	if len(q.waiting) == 0 {
		q.leader = nil
		return
	}
	q.fill(time.Now().Add(q.timeout))
	leader := q.batch.calls[0]
	for _, c := range q.batch.calls {
		if c.until.After(leader.until) {
			leader = c
		}
	}
	q.leader = leader
	leader.wake <- struct{}{}
}

// fill moves waiting calls with a deadline up to until into the batch, urgent calls first,
// as long as they fit.
func (q *batchQueue[Q, A]) fill(until time.Time) {
	for _, urgent := range [2]bool{true, false} {
		q.waiting = slices.DeleteFunc(q.waiting, func(c *call[Q, A]) bool {
			return c.urgent == urgent && !c.until.After(until) && q.batch.add(c, q.key)
		})
	}
}
