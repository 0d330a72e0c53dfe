package lock

import (
	"context"
	"errors"
	"slices"
	"time"
)

// ErrFenced says that the attempt's claim is another's by now.
var ErrFenced = errors.New("the claim was taken over")

// An Attempt is one forwarding of claimed events to the app. It holds its
// claims by a lease that it renews itself, until it is settled. Its methods may
// be called concurrently.
type Attempt struct {
	g      *Gate
	req    *Request
	token  Token
	flight *flight  // that lay dormant when it began; nil: none
	turns  *turnSet // nil: none

	settled chan struct{} // closed when Settle has done its work
	outcome SettleResult  // valid then
	ended   time.Time     // valid then: when that was

	// renewing is over when the attempt ends, so that a renewal under way
	// doesn't keep the settle from being written.
	renewing  context.Context
	endRenews context.CancelFunc

	lost context.Context // see Lost
	lose context.CancelFunc

	// spent ends the exchange at the end of a lease that this process could not renew,
	// by its own clock, where the app ends with its connection (no AppLimit).
	spent *time.Timer

	// mu guards what follows. It is held through a round trip, for each write
	// needs the version of the last.
	mu     mutex
	claims []*claim
	// leaseFrom is when the oldest of the writes that the lease counts from was
	// sent, by the monotonic clock.
	leaseFrom time.Time
	firstByte time.Time // zero: nothing was sent
	timer     *time.Timer
	over      bool // settled or abandoned: no more renewals
	fenced    bool
	waiting   bool // the claims say that nothing was sent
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

// own takes a claim in, whose begin was sent at the time given.
func (a *Attempt) own(c *claim, sent time.Time) {
	a.mu.lock()
	defer a.mu.unlock()
	a.claims = append(a.claims, c)
	if a.leaseFrom.IsZero() || sent.Before(a.leaseFrom) {
		a.leaseFrom = sent
	}
	if a.timer == nil {
		a.timer = time.AfterFunc(a.untilRenewal(), a.tick)
	}
	if left := a.req.Policy.Lease - time.Since(a.leaseFrom); a.spent != nil {
		a.spent.Reset(left)
	} else if a.req.Policy.AppLimit == 0 {
		a.spent = time.AfterFunc(left, a.lose)
	}
}

// begin counts the attempt as in flight, until it is settled.
func (a *Attempt) begin() {
	a.g.wg.Add(1)
	a.g.inFlight.Add(1)
	if a.SecondRun() {
		a.g.observe(Event{Kind: EventSecondRun, Scope: a.req.Items[0].Key.Scope})
	}
}

// Context is the attempt's own: the sender's leaving does not end it, the drain
// deadline does.
func (a *Attempt) Context() context.Context { return a.g.shutdown }

// Lost is over when the attempt was taken over, or cut by an operator, or its lease is
// over by this process's own clock, and the app ends with its connection (no AppLimit):
// who keeps that open then lets two run at once. Where the app goes on anyhow it never is, for a 2xx is proof, however late.
func (a *Attempt) Lost() context.Context { return a.lost }

// Number is the attempt's number: of several claims, the highest.
func (a *Attempt) Number() int {
	a.mu.lock()
	defer a.mu.unlock()
	n := 0
	for _, c := range a.claims {
		n = max(n, c.rec.Attempt)
	}
	return n
}

// SecondRun reports whether an earlier attempt ended unknown, so that this one
// may be a second run.
func (a *Attempt) SecondRun() bool {
	a.mu.lock()
	defer a.mu.unlock()
	return slices.ContainsFunc(a.claims, func(c *claim) bool { return c.rec.Mark&MarkDoubt != 0 })
}

// Numbers returns the attempt's number for each of the events that it is for, by
// event key: those that were done before are not among them.
func (a *Attempt) Numbers() map[string]int {
	a.mu.lock()
	defer a.mu.unlock()
	numbers := make(map[string]int, len(a.claims))
	for _, c := range a.claims {
		numbers[c.item.Text] = c.rec.Attempt
	}
	return numbers
}

// held returns the claims by key. It holds mu.
func (a *Attempt) held() map[Key]*claim {
	held := make(map[Key]*claim, len(a.claims))
	for _, c := range a.claims {
		held[c.item.Key] = c
	}
	return held
}

// began returns the record of the delivery's first claimed event.
func (a *Attempt) began() Record {
	a.mu.lock()
	defer a.mu.unlock()
	if c := a.first(); c != nil {
		return c.rec
	}
	return Record{}
}

// first returns the claim of the delivery's first claimed event. It holds mu.
func (a *Attempt) first() *claim {
	if len(a.claims) == 1 {
		return a.claims[0]
	}
	held := a.held()
	for _, it := range a.req.Items {
		if c := held[it.Key]; c != nil {
			return c
		}
	}
	return nil
}

// Start is called right before the first byte goes to the app, and nothing may
// be sent if it fails: with ErrFenced where the claim is lost, or with the
// store's error where a lease that was over could not be renewed. From its
// return on, the attempt may have taken effect.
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
	// Dead from here until Settle has returned: the app may have had its effect, and
	// nobody knows. The lease runs out, and the claim becomes unknown, never free.
	a.firstByte = time.Now()
	return nil
}

// appLeft is how long the app may still be working on what was sent.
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

// stop ends the renewals. It returns holding mu.
func (a *Attempt) stop() {
	a.endRenews()
	a.mu.lock()
	a.over = true
	for _, t := range []*time.Timer{a.timer, a.spent} {
		if t != nil {
			t.Stop()
		}
	}
}

// abandon ends an attempt that never came in flight.
func (a *Attempt) abandon() {
	a.stop()
	a.mu.unlock()
}

// yield gives the claims back as they stood, before the attempt came in flight.
// What can't be written before ctx is over is pending.
func (a *Attempt) yield(ctx context.Context, given []*claim) {
	if len(given) == 0 {
		return
	}
	a.mu.lock()
	defer a.mu.unlock()
	writes := make([]*pendingWrite, 0, len(given))
	for _, c := range given {
		next := undone(&c.rec, c.stood, ReasonYielded, a.req.Policy.Retention)
		c.stood = nil
		writes = append(writes, &pendingWrite{key: c.item.Key, token: a.token, change: Change{Expect: c.rec.Version, Next: next}})
	}
	a.claims = slices.DeleteFunc(a.claims, func(c *claim) bool { return slices.Contains(given, c) })
	left, _ := a.g.flush(ctx, writes) // why some are left was reported
	a.g.pending.add(left...)
}

// A mutex is a lock whose holder may be away on a round trip.
type mutex chan struct{}

func (m mutex) lock() { m <- struct{}{} }

func (m mutex) unlock() { <-m }
