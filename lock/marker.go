package lock

import (
	"strings"
	"time"

	"oncegate/transaction"
)

// InDoubt reports whether the event was sent to run in a transaction whose result oncegate
// has not learned yet. The marker in the app's database records that result. Another attempt
// in a transaction is safe, because the app's agent runs nothing if the marker exists.
func (r *Record) InDoubt() bool {
	return r.Mark&MarkTransaction != 0 && (r.State == StateRunning || r.State == StateUnknown)
}

// IgnoreMarker changes a claim that is in doubt so that its marker is no longer consulted, and
// flags the event as one that may have taken effect. It does nothing unless r has
// [MarkTransaction].
func (r *Record) IgnoreMarker() {
	if r.Mark&MarkTransaction != 0 {
		r.Mark = r.Mark&^doubtMarks | MarkUncertain
	}
}

// markerDecides reports whether the marker, rather than OnUnknown, determines what happens
// to the unknown claim r.
func (p *Policy) markerDecides(r *Record) bool { return p.Transaction && r.InDoubt() }

// transactionMarks returns the [Mark] flags for a new attempt on the claim r. They record
// whether the attempt uses a transaction, and whether an earlier transaction's result is still
// unknown.
func (p *Policy) transactionMarks(r *Record) Mark {
	switch {
	case p.markerDecides(r):
		return MarkTransaction | markEarlierInDoubt
	case r.InDoubt():
		return MarkUncertain // transactions were turned off, so nothing will check the marker
	case r.Mark&MarkNoTransaction != 0:
		return MarkNoTransaction
	case p.Transaction:
		return MarkTransaction
	}
	return 0
}

// TransactionTicket returns a new ticket with which the app's agent runs the attempt's
// event. It returns nil if the attempt must run without a transaction.
func (a *Attempt) TransactionTicket() *transaction.Ticket {
	if !a.req.Policy.Transaction {
		return nil
	}
	r := a.firstRecord()
	if !r.InDoubt() {
		return nil
	}
	return a.req.Policy.ticket(transaction.Run, &r)
}

// markerRounding is added to a ticket's retention, so that rounding to whole seconds cannot
// make a valid marker look expired.
const markerRounding = 2 * time.Second

// ticket returns a ticket that asks the PHP agent to perform op for the event of the claim r.
//
// The agent ignores markers older than the ticket's Retention, so that an event key can run
// again after p.Retention. However, a claim can stay in doubt for longer than p.Retention, and
// its own marker must still count. The ticket's Retention is therefore p.Retention plus the
// claim's age.
func (p *Policy) ticket(op transaction.Operation, r *Record) *transaction.Ticket {
	t := transaction.NewTicket(op, r.Namespace, r.Scope, p.AppLimit)
	t.SetEvent(r.Text, r.Generation)
	retention := p.Retention + r.FirstSeen
	if op == transaction.Query || r.Mark&markEarlierInDoubt != 0 {
		retention += markerRounding
	}
	t.Retention = max(1, int64(retention.Seconds()))
	return t
}

// TransactionOutcome converts the agent's report about an attempt to the Outcome with which
// to settle the attempt. mark is the Mark of the attempt's [Ticket]. If the resulting state
// is StateDone, the caller must add the Response.
func TransactionOutcome(o *transaction.Outcome, mark Mark) Outcome {
	switch o.Result {
	case transaction.Committed:
		return Outcome{State: StateDone, Reason: ReasonResponded}
	case transaction.RolledBack:
		return Outcome{State: StateReleased, Reason: ReasonRolledBack}
	case transaction.Failed:
		return Outcome{State: StateReleased, Reason: ReasonUnsent}
	case transaction.Partial:
		// Decide whether the run that wrote the partial marker has ended. It has if it was this
		// attempt, or an earlier attempt that the claim records as in doubt. Any other run is
		// unknown to the store and may still be in progress. In that case, a false Responded
		// keeps the claim in doubt and makes the next attempt wait for app_limit.
		ended := !o.Earlier || mark&markEarlierInDoubt != 0
		return Outcome{State: StateUnknown, Reason: partialReason(o), Responded: ended}
	}
	return Outcome{State: StateUnknown, Reason: ReasonContended}
}

func partialReason(o *transaction.Outcome) string {
	return strings.TrimSuffix(ReasonPartial+": "+o.Effect, ": ")
}

// settleTransaction updates whether the claim r is in doubt after an attempt that ended with e.
// The caller must already have copied e's state and reason to r. A released claim becomes
// unknown again if an earlier attempt may have committed. settleTransaction does nothing if the
// attempt had no transaction.
func (r *Record) settleTransaction(e *Outcome) {
	switch {
	case r.Mark&MarkTransaction == 0:
	case r.State == StateReleased && r.Reason != ReasonRolledBack && !e.MarkerAbsent && r.Mark&markEarlierInDoubt != 0:
		// This attempt failed without checking the marker, so an earlier attempt may still have
		// committed. Keep the claim in doubt instead of releasing it.
		r.State, r.Retain = StateUnknown, 0
	case r.State != StateUnknown:
		r.Mark &^= doubtMarks
	case r.ReasonCode() == ReasonPartial && e.Responded:
		r.endPartial()
	}
}

// endPartial records that an attempt ended after only part of its work took effect. The claim
// is no longer in doubt, so on_unknown applies. It also gets a new generation, because the
// partial attempt's marker would otherwise block a retry that on_unknown or an operator allows.
func (r *Record) endPartial() {
	r.IgnoreMarker()
	r.Unknowns++
	r.Generation++
}
