package lock

import (
	"context"
	"errors"
	"time"
)

// Renew renews the lease immediately. It returns ErrEnded if the attempt has ended or its
// claim was taken over. Other errors come from the store.
func (a *Attempt) Renew() error {
	ctx, cancel := context.WithTimeout(context.Background(), a.g.timeout)
	defer cancel()
	a.mu.lock()
	defer a.mu.unlock()
	if a.stopped || a.fenced {
		return ErrEnded
	}
	err := a.renew(ctx)
	if errors.Is(err, ErrFenced) {
		return ErrEnded
	}
	return err
}

// Fenced reports whether a write has shown that the attempt lost its claim.
func (a *Attempt) Fenced() bool { return a.isFenced() }

// AppLeft returns how much longer the app may be working on a started attempt.
func (a *Attempt) AppLeft() time.Duration {
	a.mu.lock()
	defer a.mu.unlock()
	return a.appLeft()
}

// Suspend is an alternative to Settle that stops tracking the attempt without writing to the
// store. Any process can resume the attempt with its Ticket. Otherwise the lease expires.
func (a *Attempt) Suspend() {
	a.stop()
	a.result = SettlePending // makes waiting duplicates read the store
	a.mu.unlock()
	a.leave()
}

// HandOver is like Suspend, for a holder that cannot renew its lease. It first extends the
// lease to cover the rest of the app limit. If that fails, the attempt is suspended with its
// existing lease.
func (a *Attempt) HandOver() error {
	defer a.Suspend()
	ctx, cancel := context.WithTimeout(context.Background(), a.g.timeout)
	defer cancel()
	a.stop()
	defer a.mu.unlock()
	next := a.claims[0].rec
	for current := next; heldBy(&current, a.token); {
		next.Version, next.Lease, next.RunsUntil = NewVersion(), max(a.appLeft(), a.req.Policy.Lease), a.appLeft()
		change := Change{Expect: current.Version, Next: next}
		results, err := a.g.apply(ctx, []Change{change})
		if err != nil || results[0].Applied(change) {
			return err
		}
		current = results[0].Current
	}
	return nil
}
