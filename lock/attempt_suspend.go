package lock

import (
	"context"
	"errors"
	"time"
)

// Renew renews the lease now. Its error is ErrEnded, or the store's.
func (a *Attempt) Renew() error {
	ctx, cancel := context.WithTimeout(context.Background(), a.g.timeout)
	defer cancel()
	a.mu.lock()
	defer a.mu.unlock()
	if a.over || a.fenced {
		return ErrEnded
	}
	err := a.renew(ctx)
	if errors.Is(err, ErrFenced) {
		return ErrEnded
	}
	return err
}

// Fenced reports whether a write has found the claim to be no longer this attempt's.
func (a *Attempt) Fenced() bool { return a.isFenced() }

// AppLeft is how long the app may still be working on an attempt that has started.
func (a *Attempt) AppLeft() time.Duration {
	a.mu.lock()
	defer a.mu.unlock()
	return a.appLeft()
}

// Suspend is called in place of Settle. This process forgets the attempt and writes
// nothing: whoever has its Ticket goes on with it, or its lease runs out.
func (a *Attempt) Suspend() {
	a.stop()
	a.outcome = SettlePending // its flight is to ask the store
	a.mu.unlock()
	a.leave()
}

// HandOver is Suspend for a holder that can't renew: the lease is first made to last as
// long as the app may work. With an error it runs out as it stands.
func (a *Attempt) HandOver() error {
	defer a.Suspend()
	ctx, cancel := context.WithTimeout(context.Background(), a.g.timeout)
	defer cancel()
	a.stop()
	defer a.mu.unlock()
	next := a.claims[0].rec
	for standing := next; heldBy(&standing, a.token); {
		next.Version, next.Lease, next.RunsUntil = NewVersion(), max(a.appLeft(), a.req.Policy.Lease), a.appLeft()
		change := Change{Expect: standing.Version, Next: next}
		results, err := a.g.apply(ctx, []Change{change})
		if err != nil || results[0].Applied(change) {
			return err
		}
		standing = results[0].Standing
	}
	return nil
}
