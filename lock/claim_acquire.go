package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ErrProven says that the store can't be asked about an event that has had its
// effect, as this process knows. It must not run again for that.
var ErrProven = errors.New("the event is done, and the store does not confirm that")

const (
	// A request is decided in this many writes or not at all: each round but
	// the last lost a race against another process.
	maxRounds = 16
	// heldRetry is what a sender is told whose event waits for an operator.
	heldRetry = 5 * time.Minute
	// pendingRetry is what a sender is told while this process still has to write the
	// outcome of the event's last attempt.
	pendingRetry = 2 * time.Second
)

// An acquisition tries to acquire the claims of a set. It belongs to one flight.
type acquisition struct {
	g      *Gate
	claims []*claim // in digest order
	hold   *Attempt // owns the claims that are mine; nil where none is
	turns  *turnSet // that went along with its begins; nil: none
	// awaited is what the set was found to wait for; nil: it must be looked at whole.
	awaited *claim
	// witnessed is when the last round of questions to a witness ended.
	witnessed time.Time
	// closing says that the Gate was, when it was asked: nothing begins, and only
	// what another runs is waited for.
	closing bool
}

func newAcquisition(g *Gate, items []Item) acquisition {
	q := acquisition{g: g, claims: make([]*claim, len(items))}
	for i, it := range items {
		q.claims[i] = &claim{g: g, item: it}
	}
	return q
}

// acquire returns Run with an attempt that holds every item not yet done, or the
// reason why there is none. For Busy and Settling the claims before the first
// one that runs elsewhere stay held (keeping all deadlocks, releasing all
// livelocks).
func (q *acquisition) acquire(req *Request) Decision {
	defer q.dropTurns()
	ctx := q.g.deadline()
	if q.hold != nil && (q.hold.req != req || q.hold.isFenced()) {
		q.drop(ctx, 0)
	}
	q.closing = q.g.isClosing()
	if q.closing {
		q.drop(ctx, 0)
	}
	if q.hasPending() {
		// A pending write waits for the store; the sender waits with it only if the
		// store answers.
		if _, err := q.g.read(ctx, q.keys()); err != nil {
			return q.unread(err)
		}
		return Decision{Verdict: Settling, RetryAfter: pendingRetry}
	}
	if q.g.pending.refuses(req) {
		q.drop(ctx, 0)
		return unavailable(errTooManyPending)
	}
	waits, err := q.stillWaits(ctx, req.Policy)
	if err == nil && !waits {
		err = q.refresh(ctx, req.Follow || q.closing)
	}
	if err != nil {
		d := q.unread(err)
		if len(q.claims) == 1 && q.awaited != nil {
			d.Record = q.awaited.rec
		}
		q.drop(ctx, 0)
		return d
	}
	for range maxRounds {
		if req.Due != nil && !q.stillDue(req.Due) {
			q.drop(ctx, 0)
			return Decision{Verdict: Accepted}
		}
		if len(q.claims) == 1 && !q.claims[0].mine && req.mismatch(&q.claims[0].rec) {
			return Decision{Verdict: Mismatch, Record: q.claims[0].rec}
		}
		batch, of := q.changes(req)
		if len(batch) == 0 {
			return q.conclude(ctx, req)
		}
		if err := q.write(ctx, req, batch, of); err != nil {
			q.drop(ctx, 0)
			return unavailable(err)
		}
	}
	q.drop(ctx, 0)
	return Decision{Verdict: Busy, RetryAfter: time.Second}
}

func unavailable(err error) Decision {
	return Decision{Verdict: Unavailable, Err: err, RetryAfter: pendingRetry}
}

// unread is what a delivery is told whose claims could not be read.
func (q *acquisition) unread(err error) Decision {
	if q.proven() {
		err = fmt.Errorf("%w: %w", ErrProven, err)
	}
	return unavailable(err)
}

// hasPending reports whether this process still has a pending write on one of the
// keys: until that stands it begins no attempt on them.
func (q *acquisition) hasPending() bool {
	for _, c := range q.claims {
		if q.g.pending.holds(c.item.Key) {
			return true
		}
	}
	return false
}

// proven reports whether this process knows of all events that they are done.
func (q *acquisition) proven() bool {
	return !slices.ContainsFunc(q.claims, func(c *claim) bool {
		return !(c.known && c.rec.State == StateDone) && !q.g.pending.proves(c.item.Key)
	})
}

func (q *acquisition) keys() []Key {
	keys := make([]Key, len(q.claims))
	for i, c := range q.claims {
		keys[i] = c.item.Key
	}
	return keys
}

// conclude says what the claims, which now need no write, mean together.
func (q *acquisition) conclude(ctx context.Context, req *Request) Decision {
	waits, held, mine := -1, -1, false
	var d Decision
	var closing *Decision
	for i, c := range q.claims {
		if c.mine {
			mine = true
			continue
		}
		switch m, until := c.means(req.Policy); m {
		case meansReplay:
		case meansAccepted:
			q.drop(ctx, 0)
			return Decision{Verdict: Accepted, Record: c.rec}
		case meansHeld:
			held = i
		default:
			if q.closing && m == meansBegin {
				closing = c.unbegun(closing)
				continue
			}
			if waits >= 0 {
				continue
			}
			waits = i
			d = Decision{Verdict: Busy, Record: c.rec, RetryAfter: until}
			if m == meansSettling {
				d.Verdict = Settling
				d.notBefore = time.Now().Add(until)
			}
			if m == meansWitness {
				d.Verdict = Settling
				d.RetryAfter = max(until, pendingRetry)
			}
		}
	}
	switch {
	case held >= 0:
		q.drop(ctx, 0)
		return Decision{Verdict: Held, Record: q.claims[held].rec, RetryAfter: heldRetry}
	case waits >= 0:
		q.drop(ctx, waits)
		for _, c := range q.claims {
			c.known = c.mine
		}
		q.awaited = q.claims[waits]
		return d
	case closing != nil:
		return *closing
	case mine:
		a := q.hold
		q.hold, q.awaited = nil, nil
		for _, c := range q.claims {
			c.stood = nil
		}
		a.turns, q.turns = q.turns, nil
		a.begin()
		return Decision{Verdict: Run, Attempt: a, Record: a.began()}
	}
	q.drop(ctx, 0)
	return q.replay(req)
}

// unbegun adds to a closing Gate's decision, which may be nil yet, a claim that could have begun.
func (c *claim) unbegun(d *Decision) *Decision {
	if d == nil {
		d = &Decision{Verdict: Closing, RetryAfter: time.Second}
	}
	if r := &c.rec; r.State == StateUnknown || r.Mark&MarkDoubt != 0 || r.Reason == ReasonOlder {
		d.Record = *r
	}
	return d
}

// replay returns the answer of the delivery's first item.
func (q *acquisition) replay(req *Request) Decision {
	for _, c := range q.claims {
		if c.item.Key == req.Items[0].Key {
			q.g.memory.put(&c.rec, c.at)
			return replayOf(&c.rec)
		}
	}
	return Decision{Verdict: Busy, RetryAfter: time.Second} // a member of the same set has the same keys
}

// drop gives up the claims that are mine, from the i-th on; with the first the
// attempt ends.
func (q *acquisition) drop(ctx context.Context, i int) {
	if q.hold == nil {
		return
	}
	q.awaited = nil
	var given []*claim
	for _, c := range q.claims[i:] {
		if c.mine {
			given = append(given, c)
			c.mine, c.known = false, false
		}
	}
	q.hold.yield(ctx, given)
	if q.hold.empty() {
		q.hold.abandon()
		q.hold = nil
	}
}

// learn takes over what the attempt's settle left standing.
func (q *acquisition) learn(a *Attempt) {
	for _, c := range q.claims {
		if c.mine {
			c.mine, c.known = false, a.outcome == SettleStands
		} else {
			c.known = c.known && c.rec.State == StateDone
		}
	}
}
