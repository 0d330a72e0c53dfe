package lock

import (
	"context"
	"errors"
	"slices"
	"time"
)

// ErrFenced means that the attempt no longer holds its claim, because another attempt, a
// witness or an operator has taken it over.
var ErrFenced = errors.New("the claim was taken over")

// An Attempt is one forwarding of claimed events to the app. It renews the lease on its
// claims automatically until it is settled. It is safe for concurrent use.
type Attempt struct {
	g      *Gate
	req    *Request
	token  Token
	flight *flight  // the flight that was dormant when the attempt began, or nil
	locks  *lockSet // nil if no object locks were requested

	settled chan struct{} // closed when Settle or Suspend finishes
	result  SettleResult  // valid once settled is closed
	ended   time.Time     // when settled was closed

	// renewing is canceled when the attempt ends, so that a renewal in progress does not
	// delay saving the outcome.
	renewing  context.Context
	endRenews context.CancelFunc

	lost context.Context // see Lost
	lose context.CancelFunc

	// leaseExpiry cancels the context that [Attempt.Lost] returns when the lease expires by
	// this process's clock. The timer is nil if the policy has an AppLimit.
	leaseExpiry *time.Timer

	// mu guards the fields below. It is held during store calls, because each write needs
	// the version that the previous write produced.
	mu     mutex
	claims []*claim
	// leaseFrom is the start of the lease on the local monotonic clock: the time at which
	// the write that granted it was sent. With several claims, it is the earliest.
	leaseFrom time.Time
	firstByte time.Time // zero until Start succeeds
	timer     *time.Timer
	stopped   bool // settled or abandoned, so renewals have stopped
	fenced    bool
	waiting   bool // the claims are marked with ReasonWaiting
}

func newAttempt(g *Gate, req *Request) *Attempt {
	a := &Attempt{g: g, req: req, token: req.Owner.newToken(), settled: make(chan struct{}), mu: make(mutex, 1)}
	a.renewing, a.endRenews = context.WithCancel(context.Background())
	a.lost = context.Background()
	if req.Policy.AppLimit == 0 {
		a.lost, a.lose = context.WithCancel(a.lost)
	}
	return a
}

// addClaim adds c to the attempt and starts renewing its lease. sent is the time at which
// the write that acquired c was sent.
func (a *Attempt) addClaim(c *claim, sent time.Time) {
	a.mu.lock()
	defer a.mu.unlock()
	a.claims = append(a.claims, c)
	if a.leaseFrom.IsZero() || sent.Before(a.leaseFrom) {
		a.leaseFrom = sent
	}
	if a.timer == nil {
		a.timer = time.AfterFunc(a.untilRenewal(), a.tick)
	}
	if left := a.req.Policy.Lease - time.Since(a.leaseFrom); a.leaseExpiry != nil {
		a.leaseExpiry.Reset(left)
	} else if a.req.Policy.AppLimit == 0 {
		a.leaseExpiry = time.AfterFunc(left, a.lose)
	}
}

// begin counts the attempt as in flight until it is settled.
func (a *Attempt) begin() {
	a.g.wg.Add(1)
	a.g.inFlight.Add(1)
	if a.SecondRun() {
		a.g.observe(a.secondRunEvent())
	}
}

// secondRunEvent describes the first of the attempt's events that may already have taken effect.
func (a *Attempt) secondRunEvent() Event {
	a.mu.lock()
	defer a.mu.unlock()
	e := Event{Kind: EventSecondRun, Scope: a.req.Items[0].Key.Scope}
	for _, c := range a.claims {
		if c.rec.Mark&MarkUncertain != 0 && c.previous != nil {
			e.Text, e.Attempt, e.Reason = c.item.Text, c.rec.Attempt, c.previous.ReasonCode()
			break
		}
	}
	return e
}

// Context returns the context for the request to the app. It is canceled when the Gate's
// shutdown deadline passes, but not when the sender disconnects.
func (a *Attempt) Context() context.Context { return a.g.shutdown }

// Lost returns a context that is canceled when the attempt finds that its claim was taken
// over, or when its lease expires by the local clock. The caller must then close the
// connection to the app, or two attempts could run at once.
//
// This applies only if Policy.AppLimit is zero, which means that closing the connection
// stops the app. With an AppLimit the context is never canceled: the app keeps working
// anyway, and even a late 2xx proves that the event took effect.
func (a *Attempt) Lost() context.Context { return a.lost }

// Number returns the attempt number, starting at 1. For a batch it returns the highest
// number among the claims.
func (a *Attempt) Number() int {
	a.mu.lock()
	defer a.mu.unlock()
	n := 0
	for _, c := range a.claims {
		n = max(n, c.rec.Attempt)
	}
	return n
}

// SecondRun reports whether an earlier attempt may have taken effect, in which case this
// attempt may run the event a second time.
func (a *Attempt) SecondRun() bool {
	a.mu.lock()
	defer a.mu.unlock()
	return slices.ContainsFunc(a.claims, func(c *claim) bool { return c.rec.Mark&MarkUncertain != 0 })
}

// Numbers returns the attempt number of each claimed event, by event key. Events that were
// already done are omitted.
func (a *Attempt) Numbers() map[string]int {
	a.mu.lock()
	defer a.mu.unlock()
	numbers := make(map[string]int, len(a.claims))
	for _, c := range a.claims {
		numbers[c.item.Text] = c.rec.Attempt
	}
	return numbers
}

// claimsByKey indexes the attempt's claims. The caller must hold a.mu.
func (a *Attempt) claimsByKey() map[Key]*claim {
	held := make(map[Key]*claim, len(a.claims))
	for _, c := range a.claims {
		held[c.item.Key] = c
	}
	return held
}

// firstRecord returns the record of the delivery's first claimed event.
func (a *Attempt) firstRecord() Record {
	a.mu.lock()
	defer a.mu.unlock()
	if c := a.first(); c != nil {
		return c.rec
	}
	return Record{}
}

// first returns the claim of the delivery's first claimed event. The caller must hold a.mu.
func (a *Attempt) first() *claim {
	if len(a.claims) == 1 {
		return a.claims[0]
	}
	held := a.claimsByKey()
	for _, it := range a.req.Items {
		if c := held[it.Key]; c != nil {
			return c
		}
	}
	return nil
}

// Start checks that the attempt still holds its claims and object locks. Call it just before
// sending the first byte to the app, and send nothing if it fails. Once it succeeds, the
// attempt may have taken effect.
//
// It returns ErrFenced if a claim was taken over, ErrObjectLocked if a required object lock
// was lost, or a store error if a necessary renewal failed.
func (a *Attempt) Start() error {
	ctx := a.g.deadline()
	a.mu.lock()
	defer a.mu.unlock()
	if err := a.endWaiting(ctx); err != nil {
		return err
	}
	for !a.fenced && time.Since(a.leaseFrom) >= a.req.Policy.Lease {
		if err := a.renew(ctx); err != nil {
			return err
		}
	}
	if a.fenced {
		return ErrFenced
	}
	// If we crash between here and the end of Settle, the event may have taken effect with
	// no record of it. The lease then expires and the claim becomes unknown. It is never
	// treated as free.
	a.firstByte = time.Now()
	return nil
}

// appLeft returns how much longer the app may be working on the request.
func (a *Attempt) appLeft() time.Duration {
	if a.firstByte.IsZero() {
		return 0
	}
	return max(0, a.req.Policy.AppLimit-time.Since(a.firstByte))
}

func (a *Attempt) empty() bool {
	a.mu.lock()
	defer a.mu.unlock()
	return len(a.claims) == 0
}

// stop ends lease renewal. It returns with a.mu held.
func (a *Attempt) stop() {
	a.endRenews()
	a.mu.lock()
	a.stopped = true
	for _, t := range []*time.Timer{a.timer, a.leaseExpiry} {
		if t != nil {
			t.Stop()
		}
	}
}

// abandon stops an attempt that was never returned to a caller.
func (a *Attempt) abandon() {
	a.stop()
	a.mu.unlock()
}

// yield restores the given claims to their state before the attempt acquired them. It is
// only used before the attempt is returned to a caller. Writes that do not finish before ctx
// ends are retried in the background.
func (a *Attempt) yield(ctx context.Context, given []*claim) {
	if len(given) == 0 {
		return
	}
	a.mu.lock()
	defer a.mu.unlock()
	writes := make([]*pendingWrite, 0, len(given))
	for _, c := range given {
		next := undoneRecord(&c.rec, c.previous, ReasonYielded, a.req.Policy.Retention)
		c.previous = nil
		writes = append(writes, &pendingWrite{key: c.item.Key, token: a.token, change: Change{Expect: c.rec.Version, Next: next}})
	}
	a.claims = slices.DeleteFunc(a.claims, func(c *claim) bool { return slices.Contains(given, c) })
	left, _ := a.g.flush(ctx, writes) // the observer already has the error
	a.g.pending.add(left...)
}

// A mutex is a channel-based lock that may be held during store calls.
type mutex chan struct{}

func (m mutex) lock() { m <- struct{}{} }

func (m mutex) unlock() { <-m }
