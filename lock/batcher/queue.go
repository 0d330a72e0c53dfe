package batcher

import (
	"context"
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"oncegate/lock"
)

// A batchQueue carries calls of one kind, one round trip at a time (but see mayOvertake). It
// has no goroutine: each round trip is made by one of its callers, the leader.
type batchQueue[Q, A any] struct {
	roundTrip func(context.Context, []Q) ([]A, error)
	key       func(*Q) *lock.Key // where a key may not occur twice in a round trip
	urgent    func(*Q) bool      // those that go first
	size      func(*Q) int
	timeout   time.Duration
	report    func(lock.RoundTrip)
	writes    bool

	mu      sync.Mutex  // guards what follows, and every call
	leader  *call[Q, A] // nil: the queue is idle
	batch   batch[Q, A] // the leader's, which reads it without mu
	waiting []*call[Q, A]
	free    []*call[Q, A] // to be used again
	timer   *time.Timer   // ends the calls whose time is over
	alarm   time.Time     // when it does so next; zero: never

	idleShare  float64 // of the last calls, those that found no leader
	meanCalls  float64 // of the last round trips
	overtakers int     // how many more round trips may be under way beside the leader's
}

// A call is one caller's part of a round trip.
type call[Q, A any] struct {
	requested []Q
	bytes     int
	urgent    bool
	until     time.Time // when the caller goes
	ended     bool
	reply[A]
	wake chan struct{} // holds one: the call has ended, or is the leader
}

type reply[A any] struct {
	answers []A
	err     error
}

// end gives a call its reply, unless it has one. The caller holds mu.
func (c *call[Q, A]) end(r reply[A]) {
	if !c.ended {
		c.ended, c.reply = true, r
		c.wake <- struct{}{}
	}
}

// do gets the answers, in as many round trips as that takes.
func (l *batchQueue[Q, A]) do(ctx context.Context, requested []Q) (answers []A, err error) {
	for len(requested) > 0 {
		n, bytes := fitting(requested, l.size)
		r := l.join(ctx, requested[:n], bytes)
		if r.err != nil {
			return nil, r.err
		}
		if answers == nil && n == len(requested) {
			return r.answers, nil
		}
		answers, requested = append(answers, r.answers...), requested[n:]
	}
	return answers, nil
}

// join makes a round trip, or takes part in one.
func (l *batchQueue[Q, A]) join(ctx context.Context, requested []Q, bytes int) reply[A] {
	if err := ctx.Err(); err != nil {
		return reply[A]{err: err}
	}
	until := time.Now().Add(l.timeout)
	if d, ok := ctx.Deadline(); ok && d.Before(until) {
		until = d
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mayOvertake() {
		return l.overtake(requested, until)
	}
	c := l.newCall()
	c.requested, c.bytes, c.urgent, c.until = requested, bytes, l.urgent(&requested[0]), until
	l.waiting = append(l.waiting, c)
	if l.leader == nil {
		l.leader = c
	} else {
		l.wait(ctx, c)
	}
	if l.leader == c { // even if ctx is over: others count on it
		l.flush(c)
	}
	r := c.reply
	// One that failed may have left a round trip that is still under way.
	if r.err == nil && len(l.free) < maxBatchItems {
		*c = call[Q, A]{wake: c.wake}
		l.free = append(l.free, c)
	}
	return r
}

func (l *batchQueue[Q, A]) newCall() (c *call[Q, A]) {
	last := len(l.free) - 1
	if last < 0 {
		return &call[Q, A]{wake: make(chan struct{}, 1)}
	}
	c, l.free = l.free[last], l.free[:last]
	return c
}

// wait lets go of mu until c has ended or is the leader.
func (l *batchQueue[Q, A]) wait(ctx context.Context, c *call[Q, A]) {
	l.expireAt(c.until)
	l.mu.Unlock()
	select {
	case <-c.wake:
		l.mu.Lock()
	case <-ctx.Done():
		l.mu.Lock()
		if l.leader != c {
			c.end(reply[A]{err: ctx.Err()})
			l.dropEnded()
		}
		<-c.wake
	}
}

func (l *batchQueue[Q, A]) dropEnded() {
	l.waiting = slices.DeleteFunc(l.waiting, func(c *call[Q, A]) bool { return c.ended })
}

// expireAt has expire called no later than at. Calls come with ever later deadlines, so
// the timer is set about once in each timeout.
func (l *batchQueue[Q, A]) expireAt(at time.Time) {
	if !l.alarm.IsZero() && !at.Before(l.alarm) {
		return
	}
	l.alarm = at
	if l.timer == nil {
		l.timer = time.AfterFunc(time.Until(at), l.expire)
	} else {
		l.timer.Reset(time.Until(at))
	}
}

// expire ends the calls whose time is over. The leader's ends with its round trip.
func (l *batchQueue[Q, A]) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.alarm = time.Time{}
	now := time.Now()
	for _, c := range slices.Concat(l.batch.calls, l.waiting) {
		switch {
		case c == l.leader || c.ended:
		case c.until.After(now):
			l.expireAt(c.until)
		default:
			c.end(reply[A]{err: context.DeadlineExceeded})
		}
	}
	l.dropEnded()
}

// flush makes the leader's round trip, for which it lets go of mu, and starts the next.
func (l *batchQueue[Q, A]) flush(leader *call[Q, A]) {
	// Who came while the leader woke goes along, if that costs little of their time.
	l.gather(leader.until.Add(l.timeout / 16))
	l.mu.Unlock()
	l.exchange(&l.batch, leader.until)
	l.mu.Lock()
	for i, c := range l.batch.calls {
		c.end(l.batch.replies[i])
	}
	<-leader.wake
	l.meanCalls += (float64(len(l.batch.calls)) - l.meanCalls) / memory
	l.batch.reset()
	l.startNext()
	if l.leader != nil && !l.wantsCompany() {
		l.yield() // else the store would idle until this leader's caller waits for something
	}
}

const (
	// enoughCalls is from how many on a round trip's own cost, sync and all, is no more than theirs.
	enoughCalls = 8
	// mostGathering is after how long nobody is waited for: the processor is others'.
	mostGathering = time.Millisecond
	// memory is of about how many calls, or round trips, a queue's averages are.
	memory = 32
)

// wantsCompany reports whether the batch is a small one among large ones. Where most are small,
// the processor has time for their round trips, and waiting would only add to each call's.
func (l *batchQueue[Q, A]) wantsCompany() bool {
	return len(l.batch.calls) < enoughCalls && l.meanCalls >= enoughCalls
}

// gather fills the batch. One that wants company lets other goroutines run first, as long as
// that brings calls: those that the last round trip has woken are about to make their next.
func (l *batchQueue[Q, A]) gather(until time.Time) {
	l.fill(until)
	for start := time.Now(); l.wantsCompany() && len(l.waiting) == 0; { // else it is full
		had := len(l.batch.calls)
		l.yield()
		l.fill(until)
		if len(l.batch.calls) == had || time.Since(start) > mostGathering {
			return
		}
	}
}

// yield lets go of mu while other goroutines run.
func (l *batchQueue[Q, A]) yield() {
	l.mu.Unlock()
	defer l.mu.Lock()
	runtime.Gosched()
}

// exchange gets a reply for each call of a batch.
func (l *batchQueue[Q, A]) exchange(b *batch[Q, A], until time.Time) {
	ctx := b.contextUntil(until)
	answers, err := l.send(ctx, b.requested)
	alone := err != nil && len(b.calls) > 1 && !errors.Is(err, lock.ErrUnavailable) && ctx.Err() == nil
	from := 0
	for _, c := range b.calls {
		r, to := reply[A]{err: err}, from+len(c.requested)
		switch {
		case alone:
			r.answers, r.err = l.send(ctx, b.requested[from:to])
		case err == nil:
			r.answers = answers[from:to:to]
		}
		b.replies, from = append(b.replies, r), to
	}
}

// send makes one round trip and reports it.
func (l *batchQueue[Q, A]) send(ctx context.Context, requested []Q) (answers []A, err error) {
	start := time.Now()
	defer func() {
		if recover() != nil { // others wait for this caller, which may be no request's
			err = &PanicError{Stack: string(debug.Stack())}
		}
		l.report(lock.RoundTrip{Writes: l.writes, N: len(requested), Took: time.Since(start), Err: err})
	}()
	return l.roundTrip(ctx, requested)
}

// startNext wakes the leader of the next round trip: who stays longest, so that nobody's
// going ends it for the others.
func (l *batchQueue[Q, A]) startNext() {
	if len(l.waiting) == 0 {
		l.leader = nil
		return
	}
	l.fill(time.Now().Add(l.timeout))
	leader := l.batch.calls[0]
	for _, c := range l.batch.calls {
		if c.until.After(leader.until) {
			leader = c
		}
	}
	l.leader = leader
	leader.wake <- struct{}{}
}

// fill moves into the batch as many as fit of those who wait no longer than until, the
// urgent ones first.
func (l *batchQueue[Q, A]) fill(until time.Time) {
	for _, urgent := range [2]bool{true, false} {
		l.waiting = slices.DeleteFunc(l.waiting, func(c *call[Q, A]) bool {
			return c.urgent == urgent && !c.until.After(until) && l.batch.add(c, l.key)
		})
	}
}
