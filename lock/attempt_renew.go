package lock

import (
	"context"
	"errors"
	"time"
)

// tick renews the lease and schedules the next renewal.
func (a *Attempt) tick() {
	a.mu.lock()
	defer a.mu.unlock()
	if a.stopped || a.fenced {
		return
	}
	ctx, cancel := a.g.backgroundContext(a.renewing)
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

// untilRenewal returns the time until a third of the lease has passed. The caller must hold
// a.mu.
func (a *Attempt) untilRenewal() time.Duration { return a.req.Policy.Lease/3 - time.Since(a.leaseFrom) }

// renew writes every claim as running with a fresh lease. The caller must hold a.mu.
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
			// It does not matter whether we crash just before or just after this renewal. In
			// both cases the lease eventually expires.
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
				c.rec = r.Current
			case heldBy(&r.Current, a.token), !r.Current.Exists():
				if !r.Current.Exists() && c.rec.Exists() {
					a.g.observe(Event{Kind: EventRecordLost, Scope: c.item.Key.Scope, Key: c.item.Key})
				}
				// The record changed or was lost, but nobody has taken the claim over. Retry
				// the renewal with the current version number. Ignore the other stored
				// fields: another replica may have marked the claim unknown, but we know
				// that the attempt is still running.
				c.rec.Version = r.Current.Version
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
	if a.leaseExpiry != nil {
		// If the timer has already fired, the request to the app has been canceled. We still
		// hold the claim until the attempt is settled.
		a.leaseExpiry.Reset(p.Lease - time.Since(sent))
	}
	return nil
}

// heldBy reports whether the attempt with token t still holds r. An attempt remains the
// holder after its lease expires, until the claim is taken over.
func heldBy(r *Record, t Token) bool {
	return r.Token == t && (r.State == StateRunning || r.State == StateUnknown) && !r.Newer()
}

// fence records that the attempt has lost its claim. The caller must hold a.mu.
func (a *Attempt) fence() {
	if !a.fenced {
		a.fenced = true
		a.g.observe(Event{Kind: EventFenced, Scope: a.req.Items[0].Key.Scope})
		if !a.stopped && a.req.Policy.AppLimit == 0 {
			a.lose()
		}
	}
}

func (a *Attempt) isFenced() bool {
	a.mu.lock()
	defer a.mu.unlock()
	return a.fenced
}
