package lock

import (
	"context"
	"fmt"
	"time"
)

// A DueEvent is an inbox event that is ready for an attempt. Pass it to Begin in
// Request.Due, with a Policy that has a Schedule.
type DueEvent struct {
	// Record is the record as Prepare saw it.
	Record Record
	// Request is the encoded delivery that was passed to Accept.
	Request []byte
	// OutOfOrder is true if this event was overtaken, or overtakes an unfinished event of
	// the same object.
	OutOfOrder bool

	witnessed witnessReply
}

// Candidates returns up to limit inbox events that are due; see Catalog.Due. It waits for at
// most the store timeout. Whether the query succeeds also helps the Gate to detect store
// outages.
func (g *Gate) Candidates(c Catalog, namespace, scope string, limit int) ([]Record, error) {
	due, err := c.Due(g.deadline(), namespace, scope, limit)
	if err != nil {
		g.contact.failed(false)
		return nil, err
	}
	g.contact.succeeded(false)
	return due, nil
}

// Prepare returns a DueEvent if the candidate is ready for an attempt. Otherwise it
// reschedules the event as needed and returns nil. Only the candidate's Key is required.
//
// If the stored request cannot be read, Prepare counts a failed try and returns an error
// that wraps ErrUnreadable. Other errors come from the store.
func (g *Gate) Prepare(ctx context.Context, candidate *Record, p *Policy) (e *DueEvent, err error) {
	e = &DueEvent{Record: *candidate}
	r := &e.Record
	// Skip the read if the caller passed the full record of a pending event that is in no
	// object's queue. If that record is out of date, Begin notices when it compares
	// versions.
	if r.Request == nil || r.State != StateAccepted || r.Group != "" {
		records, err := g.read(g.deadline(), []Key{r.Key})
		if err != nil {
			return nil, err
		}
		*r = records[0]
	}
	if !r.isDue() {
		return nil, nil
	}
	if r.Group != "" && r.State != StateRunning {
		if next, err := g.isNext(e, p.Schedule.StuckFor); err != nil || !next {
			return nil, err
		}
	}
	if r.State == StateUnknown {
		if again, err := g.mayRunAgain(ctx, e, p); err != nil || !again {
			return nil, err
		}
	}
	if e.Request, err = Unseal(r.Request); err != nil {
		if err := g.Undeliverable(e, p, ReasonUnreadable); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("read the stored request of event %s: %w", r.Digest, err)
	}
	return e, nil
}

// mayRunAgain reports whether the policy allows an unknown event to run again now. If not,
// the event is resolved by its witness, marked dead, or left for an operator or for the
// background witness queries.
func (g *Gate) mayRunAgain(ctx context.Context, e *DueEvent, p *Policy) (bool, error) {
	r, retrying := &e.Record, *p
	if p.asksWitness(r) {
		e.witnessed = g.consultWitness(ctx, r, nil, p)
		switch e.witnessed.result {
		case WitnessYes, WitnessNo:
			return false, e.witnessed.err
		case WitnessRetry:
			retrying.OnUnknown = RetryUnknown
		default:
			retrying.OnUnknown = HoldUnknown
		}
	}
	next := *r
	next.Due, next.Mark = Never, r.Mark&^markQueued
	if !retrying.holds(r) {
		if r.Mark&markExhausted == 0 {
			return true, nil
		}
		// The event is out of retries. Make it a dead letter, unless its marker may still show
		// that the last attempt committed.
		if !p.markerDecides(r) {
			next.State = StateDead
		}
	}
	_, err := g.rewrite(g.deadline(), &next)
	return false, err
}

// Undeliverable counts a failed try for an event whose request this replica cannot read or
// send. With ReasonUnreadable the event is retried, because another replica may have the
// necessary encryption key or configuration. With ReasonUnverified it becomes a dead letter.
func (g *Gate) Undeliverable(e *DueEvent, p *Policy, reason string) error {
	next := e.Record
	switch next.State {
	case StateRunning:
		next = expiredRecord(&e.Record, g.grace)
		next.Version = e.Record.Version
	case StateAccepted:
		next.Reason = reason
	}
	giveUp := reason == ReasonUnverified
	p.afterFailure(&next, &Outcome{Reason: reason, GiveUp: giveUp})
	if giveUp && next.State == StateDead {
		next.Reason = reason
	}
	_, err := g.rewrite(g.deadline(), &next)
	return err
}

// Postpone delays a due event that could not be started, so that it does not block other
// events. This does not count as a try.
func (g *Gate) Postpone(k Key, by time.Duration) error {
	ctx := g.deadline()
	records, err := g.read(ctx, []Key{k})
	if err != nil || !records[0].isDue() || records[0].State == StateRunning {
		return err
	}
	r := &records[0]
	r.Due, r.Mark = by, r.Mark&^markQueued
	_, err = g.rewrite(ctx, r)
	return err
}

// rewrite calls write with Change.Drains set, for writes that help to empty the inbox.
func (g *Gate) rewrite(ctx context.Context, r *Record) (applied bool, err error) {
	return g.write(ctx, r, true)
}

// write saves a modified record, unless the stored record has changed since r was read.
func (g *Gate) write(ctx context.Context, r *Record, drains bool) (applied bool, err error) {
	change := Change{Expect: r.Version, Next: *r, Drains: drains}
	change.Next.Version = NewVersion()
	results, err := g.apply(ctx, []Change{change})
	return err == nil && results[0].Applied(change), err
}

// stillDue reports whether the latest copy of the inbox event's record is the one that
// Prepare found due, or we have already claimed the event. Only e is checked: other events
// from the same delivery are sent with e even if they are not due.
func (q *acquisition) stillDue(e *DueEvent) bool {
	for _, c := range q.claims {
		if c.item.Key != e.Record.Key {
			continue
		}
		// Reuse the record from Prepare to save a round trip.
		if !c.requested {
			c.rec, c.known, c.requested, c.lastWitness = e.Record, true, true, e.witnessed
		}
		return c.mine || c.rec.Version == e.Record.Version
	}
	return false
}
