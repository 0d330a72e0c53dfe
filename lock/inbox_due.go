package lock

import (
	"context"
	"fmt"
	"time"
)

// A DueEvent is an acknowledged event that a worker may begin now: with a Request that
// names it as Due, under a Policy that has a Schedule.
type DueEvent struct {
	// Record is what stood when that was found.
	Record Record
	// Request is the delivery, as Accept was given it.
	Request []byte
	// OutOfOrder says that an earlier event of its object was overtaken and is not done, or
	// that it was overtaken itself.
	OutOfOrder bool

	witnessed witnessAnswer
}

// Candidates returns what Catalog.Due does, within the store's timeout. The Gate learns by
// it when the store is away, and so gives holders their grace afterwards.
func (g *Gate) Candidates(c Catalog, namespace, scope string, limit int) ([]Record, error) {
	due, err := c.Due(g.deadline(), namespace, scope, limit)
	if err != nil {
		g.contact.failed(false)
		return nil, err
	}
	g.contact.answered(false)
	return due, nil
}

// Prepare looks at a candidate, which may be a mere Key, and returns it if it is time for an
// attempt. Else it returns nil, and has seen to it that the event is due again when it may be.
// An error is the store's, or wraps ErrSealed where the request can't be read: that spends a try.
func (g *Gate) Prepare(ctx context.Context, candidate *Record, p *Policy) (e *DueEvent, err error) {
	e = &DueEvent{Record: *candidate}
	r := &e.Record
	if r.Request == nil || r.State != StateAccepted || r.Group != "" { // else its begin finds out whether it still stands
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
		if err := g.Undeliverable(e, p); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("request of %s: %w", r.Digest, err)
	}
	return e, nil
}

// mayRunAgain reports whether the policy lets an unknown event run again as it stands. If
// not, it is left to a person, or to the Background, which goes on asking its witness.
func (g *Gate) mayRunAgain(ctx context.Context, e *DueEvent, p *Policy) (bool, error) {
	r, retrying := &e.Record, *p
	if p.OnUnknown == WitnessUnknown {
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
		next.State = StateDead
	}
	_, err := g.rewrite(g.deadline(), &next)
	return false, err
}

// Undeliverable counts it as a failed try that the event's request can't be read or sent
// here. Another replica may have the key or the rule that it takes.
func (g *Gate) Undeliverable(e *DueEvent, p *Policy) error {
	next := e.Record
	switch next.State {
	case StateRunning:
		next = lapsed(&e.Record, g.grace)
		next.Version = e.Record.Version
	case StateAccepted:
		next.Reason = ReasonUnreadable
	}
	p.afterFailure(&next, &Ending{Reason: ReasonUnreadable})
	_, err := g.rewrite(g.deadline(), &next)
	return err
}

// Postpone makes an event due later that could not be begun and is due still, so that it is
// not in the way of others. It spends no try.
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

// rewrite is write for who works the inbox off.
func (g *Gate) rewrite(ctx context.Context, r *Record) (applied bool, err error) {
	return g.write(ctx, r, true)
}

// write writes a record that was read and then changed, unless another has written since.
func (g *Gate) write(ctx context.Context, r *Record, drains bool) (applied bool, err error) {
	change := Change{Expect: r.Version, Next: *r, Drains: drains}
	change.Next.Version = NewVersion()
	results, err := g.apply(ctx, []Change{change})
	return err == nil && results[0].Applied(change), err
}

// stillDue reports whether the event that a worker has come for stands as it was
// prepared, as far as the acquisition knows. The others of its batch go with it, due or not.
func (q *acquisition) stillDue(e *DueEvent) bool {
	for _, c := range q.claims {
		if c.item.Key != e.Record.Key {
			continue
		}
		if !c.requested { // what Prepare has read spares a round trip
			c.rec, c.known, c.requested, c.lastWitness = e.Record, true, true, e.witnessed
		}
		return c.mine || c.rec.Version == e.Record.Version
	}
	return false
}
