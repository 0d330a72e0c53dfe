package agentproto

import (
	"context"
	"time"

	"oncegate/lock"
)

// TicketFor returns a new ticket with which the agent runs the attempt's event. It returns nil
// if the attempt must run without the agent.
func TicketFor(a *lock.Attempt) *Ticket {
	p := a.Request().Policy
	if !p.Agent {
		return nil
	}
	claim := a.Record()
	if !claim.InDoubt() {
		return nil
	}
	return claimTicket(Run, &claim, p)
}

// QueryFor returns a new ticket that asks the agent for the state of a claim's marker.
func QueryFor(claim *lock.Record, p *lock.Policy) *Ticket { return claimTicket(Query, claim, p) }

// markerRounding is added to a ticket's retention, so that rounding to whole seconds cannot
// make a valid marker look expired.
const markerRounding = 2 * time.Second

// claimTicket returns a ticket that asks the agent to perform op for the claim's event.
//
// The agent ignores markers older than the ticket's Retention, so that an event key can run
// again after p.Retention. However, a claim can stay in doubt for longer than p.Retention, and
// its own marker must still count. The ticket's Retention is therefore p.Retention plus the
// claim's age.
func claimTicket(op Operation, claim *lock.Record, p *lock.Policy) *Ticket {
	t := NewTicket(op, claim.Namespace, claim.Scope, p.AppLimit)
	t.SetEvent(claim.Text, markerGeneration(claim))
	t.MustWork = claim.Flags.Has(lock.FlagMustWork)
	t.Since = claim.DoubtSince
	t.InDoubt = op == Query || claim.Flags.Has(lock.FlagEarlierInDoubt)
	retention := p.Retention + claim.FirstSeen
	if t.InDoubt {
		retention += markerRounding
	}
	t.Retention = max(1, int64(retention.Seconds()))
	return t
}

// markerGeneration returns the generation of the marker that the claim's latest attempt uses.
func markerGeneration(claim *lock.Record) int {
	if claim.MayFinishLate() {
		return claim.Generation - 1
	}
	return claim.Generation
}

// DetailAfter returns the Detail of a running claim after its attempt has reported o. It returns
// nil if the Detail does not change.
func (o *Outcome) DetailAfter(claim *lock.Record) *lock.Detail {
	switch {
	case o.Result != Committed && o.Result != RolledBack && o.Result != Partial:
		return nil
	case o.Result == Committed && o.Exception == nil && !claim.Partial():
		return &lock.Detail{} // nobody needs the steps of an ordinary success
	case o.Earlier && claim.Attempt == 2:
		return o.addTo(claim, 1)
	case o.Earlier:
		return o.addTo(claim, 0)
	}
	return o.addTo(claim, claim.Attempt)
}

// DetailWithoutAgent is like [Outcome.DetailAfter] for an attempt that failed without the agent.
// It may have taken any of the steps that a partial event lacked.
func DetailWithoutAgent(claim *lock.Record) *lock.Detail {
	if !claim.Partial() {
		return nil
	}
	unreported := Outcome{Result: Partial}
	return unreported.DetailAfter(claim)
}

// addTo returns the claim's Detail with o as its last attempt. number is 0 if it is not known
// which attempt o describes.
func (o *Outcome) addTo(claim *lock.Record, number int) *lock.Detail {
	a := o.attempt()
	a.Number = number
	// A mail that throws is not work, but whoever finishes the event must know that it may have been sent.
	if o.FailedSend && claim.Partial() {
		a.Partial = true
	}
	a.Generation = markerGeneration(claim)
	return new(AttemptsWithMessages(claim.Detail).with(a).Detail())
}

// Settlement converts the agent's outcome about an attempt to the outcome with which to settle
// the attempt. flags are those of its running claim. If the resulting state is StateDone, the
// caller must add the Response.
func (o *Outcome) Settlement(flags lock.Flags) lock.Outcome {
	switch o.Result {
	case Committed:
		return lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded}
	case RolledBack:
		return lock.Outcome{State: lock.StateReleased, Cause: lock.CauseRolledBack, RetryRarely: o.FailedSend}
	case Failed:
		return lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent}
	case Partial:
		// Decide whether the run that wrote the partial marker has ended. It has if it was this
		// attempt, or an earlier attempt that the claim records as in doubt. Any other run is
		// unknown to the store and may still be in progress. In that case, a false Responded
		// keeps the claim in doubt and makes the next attempt wait for app_limit.
		ended := !o.Earlier || flags.Has(lock.FlagEarlierInDoubt)
		return lock.Outcome{State: lock.StateUnknown, Cause: lock.CausePartial, Responded: ended}
	}
	return lock.Outcome{State: lock.StateUnknown, Cause: lock.CauseContended}
}

// Answer converts the agent's response to a Query about claim to the answer of a [lock.Resolver].
func (o *Outcome) Answer(claim *lock.Record) lock.Answer {
	number := claim.Attempt
	if claim.Flags.Has(lock.FlagEarlierInDoubt) || !claim.InDoubt() {
		number = 0
	}
	switch o.Result {
	case Committed:
		return lock.Answer{Finding: lock.TookEffect, Detail: o.addTo(claim, number)}
	case Absent:
		return lock.Answer{Finding: lock.NoEffect, Detail: o.addTo(claim, claim.Attempt)}
	case Partial:
		return lock.Answer{Finding: lock.PartialEffect, Detail: o.addTo(claim, number)}
	}
	return lock.Answer{Finding: lock.Inconclusive}
}

// OutcomeOf returns the result of an attempt whose marker gave the conclusive answer a.
func OutcomeOf(a lock.Answer) *Outcome {
	o := &Outcome{Result: RolledBack}
	switch a.Finding {
	case lock.TookEffect:
		o.Result = Committed
	case lock.PartialEffect:
		o.Result = Partial
	}
	if a.Detail != nil {
		o.Steps = AttemptsOf(*a.Detail).Last().Steps
	}
	return o
}

// pruneMargin is extra time for which expired markers are kept. It is a safety margin in case
// PruneAge misses a claim that changes state while the claims are being listed.
const pruneMargin = 24 * time.Hour

// PruneAge returns the age from which a scope's markers can be deleted. The result exceeds
// both retention and the age of every claim that is in doubt.
func PruneAge(ctx context.Context, c lock.Catalog, namespace, scope string, retention time.Duration) (time.Duration, error) {
	var oldest time.Duration
	// List unknown claims both before and after running ones. A retry moves a claim between
	// those states, so a single listing of each could miss the claim.
	for _, state := range []lock.State{lock.StateUnknown, lock.StateRunning, lock.StateUnknown} {
		f := lock.Filter{Namespace: namespace, Scope: scope, State: state}
		for page, err := range lock.Pages(ctx, c, f, lock.Cursor{}, 256) {
			if err != nil {
				return 0, err
			}
			for i := range page {
				if page[i].InDoubt() {
					oldest = max(oldest, page[i].FirstSeen)
				}
			}
		}
	}
	return retention + oldest + pruneMargin, nil
}
