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

// IgnoreMarker stops waiting for the result of the event's transaction, if there is one. The
// event then counts as one that may have taken effect.
func (r *Record) IgnoreMarker() {
	if r.Mark&MarkTransaction != 0 {
		r.Mark = r.Mark&^doubtMarks | MarkUncertain
	}
}

// markerDecides reports whether the marker, rather than OnUnknown, determines what happens
// to the unknown claim r.
func (p *Policy) markerDecides(r *Record) bool { return p.Transaction && r.InDoubt() }

// transactionMarks returns the transaction-related marks for the attempt that follows r.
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

// markerRounding covers the error from measuring a marker's age in whole seconds.
const markerRounding = 2 * time.Second

// ticket returns a ticket for the marker of r.
//
// An event key may run again after the retention period, so an older marker must not stop
// it. But a marker that one of this claim's attempts wrote must count for as long as the
// claim exists. The ticket therefore measures the retention back from the claim's creation.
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
		// If the claim has no record of the run that wrote the marker, the store has lost
		// data. That run may still finish, so wait for the app limit and then look again.
		ended := !o.Earlier || mark&markEarlierInDoubt != 0
		return Outcome{State: StateUnknown, Reason: partialReason(o), Responded: ended}
	}
	return Outcome{State: StateUnknown, Reason: ReasonContended}
}

func partialReason(o *transaction.Outcome) string {
	return strings.TrimSuffix(ReasonPartial+": "+o.Effect, ": ")
}

// settleTransaction updates the marks of r, which already has the state and reason of
// outcome e. It does nothing if the attempt had no transaction.
func (r *Record) settleTransaction(e *Outcome) {
	switch {
	case r.Mark&MarkTransaction == 0:
	case r.State == StateReleased && r.Reason != ReasonRolledBack && !e.MarkerAbsent && r.Mark&markEarlierInDoubt != 0:
		// This attempt never reached the marker, so the earlier one may still have committed.
		r.State, r.Retain = StateUnknown, 0
	case r.State != StateUnknown:
		r.Mark &^= doubtMarks
	case r.ReasonCode() == ReasonPartial && e.Responded:
		r.endPartial()
	}
}

// endPartial records that a run ended after only part of its work took effect. The claim
// becomes an ordinary unknown claim. If its policy or an operator lets the event run again,
// the partial marker must not prevent that, so the next attempt gets a new generation.
func (r *Record) endPartial() {
	r.IgnoreMarker()
	r.Unknowns++
	r.Generation++
}
