package lock

import (
	"context"
	"errors"
	"time"
)

// An Ending says how an attempt ended.
type Ending struct {
	// State is StateDone, StateReleased or StateUnknown.
	State State
	// Reason is one of the Reason constants.
	Reason string
	// Answered says that an answer of the app's own came, which proves that the
	// app has ended. Only an unknown ending needs to say so.
	Answered bool
	// TurnedAway says of a released attempt that it may be a stranger's. Unless its claim has a
	// past, that is kept briefly and without its request.
	TurnedAway bool
	// Answer is what is kept for replay; for StateDone.
	Answer *Answer
	// RetryAfter is the least pause before a worker's next attempt; GiveUp, that there is to
	// be none.
	RetryAfter time.Duration
	GiveUp     bool
}

// A SettleResult says what became of an Ending.
type SettleResult uint8

const (
	// SettleStands: the store has it.
	SettleStands SettleResult = iota
	// SettlePending: the store did not answer in time; it is written later.
	SettlePending
	// SettleFenced: the claim is another's; the ending counts for nothing, but
	// for a 2xx, which is kept and written where the protocol allows it.
	SettleFenced
)

// Settle ends the attempt. It is called once; it returns when the ending is
// durable, or when the store's timeout is over.
func (a *Attempt) Settle(e Ending) SettleResult {
	sent := time.Now()
	ctx := a.g.deadline()
	a.stop()
	left := a.write(ctx, &e)
	a.outcome = SettleStands
	switch {
	case a.fenced:
		a.outcome = SettleFenced
	case len(left) > 0:
		a.outcome = SettlePending
	}
	// Dead before this is in the journal: what the app has answered is lost, and the
	// claim lapses. Dead after it: the next process in this folder writes it. Either
	// way the sender has no answer yet, and comes again.
	a.g.pending.add(left...)
	if a.outcome == SettleStands && e.State == StateDone {
		for _, c := range a.claims {
			c.at = sent
			a.g.memory.put(&c.rec, sent)
		}
	}
	a.mu.unlock()

	// Dead from here on: what was to be known is in the store or in the journal; only
	// the sender, whose answer had not left, comes again and is replayed.
	a.leave()
	return a.outcome
}

// State returns the state in which Settle has left the delivery's first claimed event;
// StateNone where the store has not said.
func (a *Attempt) State() State { return a.began().State }

// leave takes the attempt out of flight, and wakes who waits for it.
func (a *Attempt) leave() {
	a.ended = time.Now()
	close(a.settled)
	a.flight.endDormant(a)
	for _, c := range a.claims {
		a.g.wake(c.item.Key.Digest)
	}
	a.g.inFlight.Add(-1)
	a.g.wg.Done()
}

// write writes for every claim how the attempt ended, and returns what is left when ctx
// is over. It holds mu.
func (a *Attempt) write(ctx context.Context, e *Ending) (left []*pendingWrite) {
	writes := make([]*pendingWrite, len(a.claims))
	first, share := a.first(), a.share(e)
	for i, c := range a.claims {
		part := share
		if c == first {
			part = e
		}
		writes[i] = a.ending(c, part)
	}
	// Dead before the first of these writes: every claim lapses and becomes unknown,
	// though the app may have answered. Dead between two, for a batch may take several
	// round trips: those that stand are done and replayed, the others lapse.
	releases := a.turns.end(e)
	left, err := a.g.flush(ctx, writes, releases...) // why some are left was reported
	a.g.releaseLater(releases)
	for errors.Is(err, ErrTooLarge) && a.g.lightenLargest(left) {
		left, err = a.g.flush(ctx, left)
	}
	for i, d := range writes {
		if d.fenced {
			d.reported = true
			a.fence()
		}
		if len(left) > 0 {
			held := a.claims[i].rec
			d.held = &held
		}
		a.claims[i].rec = d.standing
	}
	return left
}

// maxAnswers bounds what the events of one batch keep of its answer, all together.
const maxAnswers = 16 << 20

// share is the ending as the claims have it, but for that of the delivery's first
// event. Each keeps the whole answer, for a batch may be cut anew; where that would
// be too much the first alone does, so that the same batch has the same answer.
func (a *Attempt) share(e *Ending) *Ending {
	if e.State != StateDone || len(a.claims)*len(e.Answer.Body) <= maxAnswers {
		return e
	}
	stub := *e.Answer
	stub.Body, stub.Stub = nil, true
	return &Ending{State: e.State, Reason: ReasonOversized, Answered: e.Answered, Answer: &stub}
}

// turnedAwayRetention is for how long a caller's next try is numbered on.
const turnedAwayRetention = time.Hour

// settledRecord returns the record that says how an attempt on r ended. It
// holds mu.
func settledRecord(r *Record, e *Ending, a *Attempt) Record {
	next := *r
	next.Version = NewVersion()
	next.State, next.Reason = e.State, e.Reason
	next.Lease, next.RunsUntil = 0, 0
	next.Retain = a.req.Policy.Retention
	switch e.State {
	case StateDone:
		e.Answer.Put(&next)
		next.Request = nil
		if keep := a.req.Policy.KeepDone; keep != nil && a.req.keeps() {
			next.Request = Seal(keep(a.req.Request()))
		}
	case StateReleased:
		if e.TurnedAway && next.Mark == 0 {
			next.Request, next.Retain = nil, min(next.Retain, turnedAwayRetention)
		}
	case StateUnknown:
		next.Retain = 0
		next.Mark |= MarkDoubt
		if !e.Answered {
			next.RunsUntil = a.appLeft()
			next.Unanswered++
		}
		if next.Request == nil && a.req.keeps() {
			next.Request = Seal(a.req.Request())
		}
	}
	if e.Reason == ReasonWaiting {
		next.postpone()
	} else if next.Acknowledged() && e.State != StateDone {
		next.FirstSeen += time.Since(a.leaseFrom)
		a.req.Policy.afterFailure(&next, e)
	}
	next.Normalize()
	return next
}

// ending returns the write that settles one claim.
func (a *Attempt) ending(c *claim, e *Ending) *pendingWrite {
	d := &pendingWrite{
		key: c.item.Key, token: a.token,
		change:  Change{Expect: c.rec.Version, Next: settledRecord(&c.rec, e, a)},
		lease:   a.req.Policy.Lease,
		renewed: a.leaseFrom,
	}
	if left := a.appLeft(); left > 0 {
		d.appUntil = time.Now().Add(left)
	}
	if a.req.Policy.ownerSilent(&d.change.Next) {
		d.grace = a.g.grace
	}
	return d
}
