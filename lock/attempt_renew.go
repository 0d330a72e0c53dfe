package lock

import (
	"context"
	"errors"
	"time"
)

// tick renews the lease and sees to it that it is renewed again.
func (a *Attempt) tick() {
	a.mu.lock()
	defer a.mu.unlock()
	if a.over || a.fenced {
		return
	}
	ctx, cancel := a.g.unhurried(a.renewing)
	defer cancel()
	switch err := a.renew(ctx); {
	case errors.Is(err, ErrFenced):
	case err != nil:
		a.timer.Reset(a.req.Policy.Lease / 9)
	default:
		a.g.observe(Event{Kind: EventRenewed, Scope: a.req.Items[0].Key.Scope})
		a.timer.Reset(a.untilRenewal())
	}
}

// untilRenewal counts as the lease does: from when a write was sent, not from its reply. It holds mu.
func (a *Attempt) untilRenewal() time.Duration { return a.req.Policy.Lease/3 - time.Since(a.leaseFrom) }

// renew writes every claim as running under a fresh lease. It holds mu.
func (a *Attempt) renew(ctx context.Context) error {
	p := a.req.Policy
	runsUntil := p.Lease + p.AppLimit
	if !a.firstByte.IsZero() {
		runsUntil = a.appLeft()
	}
	sent := time.Now()
	for todo := a.claims; len(todo) > 0; {
		batch := make([]Change, len(todo))
		for i, c := range todo {
			next := c.rec
			next.Version, next.State, next.Reason = NewVersion(), StateRunning, ""
			next.Lease, next.RunsUntil, next.Retain = p.Lease, runsUntil, 0
			if a.waiting {
				next.Reason = ReasonWaiting
			}
			// Dead before this write: the lease that stands runs out. Dead after it: the
			// new one does. Both say the same.
			batch[i] = Change{Expect: c.rec.Version, Next: next}
		}
		results, err := a.g.apply(ctx, batch)
		if err != nil {
			return err
		}
		var again []*claim
		for i, r := range results {
			c := todo[i]
			switch {
			case r.Applied(batch[i]):
				c.rec = r.Standing
			case heldBy(&r.Standing, a.token), !r.Standing.Exists():
				if !r.Standing.Exists() && c.rec.Exists() {
					a.g.observe(Event{Kind: EventForgotten, Scope: c.item.Key.Scope, Key: c.item.Key})
				}
				// Only the version, which is None where the store has forgotten the claim:
				// who found the lease over counted an ending that was none.
				c.rec.Version = r.Standing.Version
				again = append(again, c)
			default:
				a.fence()
			}
		}
		if a.fenced {
			return ErrFenced
		}
		todo = again
	}
	a.leaseFrom = sent
	if a.spent != nil {
		// It may have fired by now: then the exchange has ended, and the claim is held
		// until that is settled.
		a.spent.Reset(p.Lease - time.Since(sent))
	}
	return nil
}

// heldBy reports whether the holder of the token is still the holder: until
// somebody took over, also when its lease was over and somebody said so.
func heldBy(r *Record, t Token) bool {
	return r.Token == t && (r.State == StateRunning || r.State == StateUnknown) && !r.Newer()
}

// fence marks the attempt as no longer the holder. It holds mu.
func (a *Attempt) fence() {
	if !a.fenced {
		a.fenced = true
		a.g.observe(Event{Kind: EventFenced, Scope: a.req.Items[0].Key.Scope})
		if !a.over && a.req.Policy.AppLimit == 0 {
			a.lose()
		}
	}
}

func (a *Attempt) isFenced() bool {
	a.mu.lock()
	defer a.mu.unlock()
	return a.fenced
}
