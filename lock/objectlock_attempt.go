package lock

import (
	"context"
	"slices"
	"time"
)

// waitingRetention is for a claim whose holder was lost while it waited. Whoever finds that
// knows no route; this is longer than senders retry.
const waitingRetention = 35 * 24 * time.Hour

func (g *Gate) turnsOf(req *Request) *turnSet {
	event := &req.Items[0]
	s := g.newTurnSet(event.Key.Namespace, req.Turns, holderDelivery+": "+event.Key.Scope+":"+event.Text, req.Policy)
	s.worker = req.Due != nil
	return s
}

// apply sends an acquisition's changes. With its first begins go those of the request's
// turns that nobody in this process has.
func (q *acquisition) apply(ctx context.Context, req *Request, batch []Change) ([]Result, error) {
	begins := func(c Change) bool { return c.Next.State == StateRunning }
	if len(req.Turns) == 0 || req.Delay > 0 || q.turns != nil || !slices.ContainsFunc(batch, begins) {
		return q.g.apply(ctx, batch)
	}
	q.turns = q.g.turnsOf(req)
	turns := q.turns.turns
	for i, t := range turns {
		if !q.g.turnQueues.enter(t) || !t.place.head {
			turns = turns[:i]
			break
		}
	}
	return q.turns.take(ctx, batch, turns...)
}

// dropTurns gives back the turns that no attempt has taken along: events decide first, and
// who waits for one holds no turn.
func (q *acquisition) dropTurns() {
	if q.turns != nil {
		q.turns.giveBack(q.turns.turns)
		q.turns = nil
	}
}

// Await waits until the request's delay is over and the attempt has its turns, or may go
// without. It is called once, before Start and beside no other method. After an error,
// which is ErrNoTurn, ErrClosing, ErrFenced or the store's, nothing may be sent, and the
// attempt is still to be settled: as released, for ReasonWaiting.
func (a *Attempt) Await() error {
	if left := a.req.Delay - a.age(); a.req.Delay > 0 && left > 0 {
		over := time.Now().Add(left)
		if err := a.markWaiting(); err != nil {
			return err
		}
		if !sleep(a.g.shutdown, time.Until(over)) {
			return ErrClosing
		}
	}
	if len(a.req.Turns) == 0 {
		return nil
	}
	if a.turns == nil {
		a.turns = a.g.turnsOf(a.req)
	}
	return a.turns.await(time.Now(), a.markWaiting)
}

// age is how long ago the youngest of the attempt's events came first.
func (a *Attempt) age() time.Duration {
	a.mu.lock()
	defer a.mu.unlock()
	age := a.claims[0].rec.FirstSeen
	for _, c := range a.claims {
		age = min(age, c.rec.FirstSeen)
	}
	return age
}

// markWaiting writes into the claims that nothing was sent, so that they are released, and
// not unknown, should this process die while it waits.
func (a *Attempt) markWaiting() error {
	a.mu.lock()
	defer a.mu.unlock()
	if a.waiting {
		return nil
	}
	a.waiting = true
	return a.renew(a.g.deadline())
}

// endWaiting takes that back, and sees that the turns still hold. It holds mu.
func (a *Attempt) endWaiting(ctx context.Context) error {
	if a.waiting {
		a.waiting = false
		if err := a.renew(ctx); err != nil {
			return err
		}
	}
	return a.turns.start()
}

// postpone completes the record of an attempt that only waited. That has spent no number and
// no try, and a worker comes again soon: the less soon, the longer the event has been there.
func (r *Record) postpone() {
	r.Attempt--
	if r.Acknowledged() {
		r.Due = scattered(min(time.Second+r.FirstSeen/4, 30*time.Second))
	}
}
