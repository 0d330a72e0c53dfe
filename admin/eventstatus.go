package admin

import (
	"slices"

	"oncegate/lock"
)

// An EventStatus is the status of an event as users see it. It is derived from the claim's
// state and the scope's policy, and is not stored.
type EventStatus string

// The statuses in an event's normal life cycle.
const (
	StatusPending   EventStatus = "pending"   // in the inbox, waiting for an attempt
	StatusRunning   EventStatus = "running"   // an attempt is in progress
	StatusDone      EventStatus = "done"      // took effect
	StatusFailed    EventStatus = "failed"    // the last attempt had no effect, and the next delivery will run
	StatusUnknown   EventStatus = "unknown"   // may have taken effect; a retry or its marker will resolve it
	StatusHeld      EventStatus = "held"      // failed or unknown, and only an operator can resolve it
	StatusDead      EventStatus = "dead"      // out of tries, in the inbox or in a broker's dead-letter queue
	StatusDiscarded EventStatus = "discarded" // an operator removed it from the inbox
)

// Statuses for special records.
const (
	StatusForgotten EventStatus = "forgotten" // an operator deleted the event's data
	StatusNewer     EventStatus = "newer"     // written by a newer release that this one cannot interpret
	StatusAlias     EventStatus = "alias"     // a second key that refers to another event
	StatusAbsent    EventStatus = "absent"    // no claim: the event was only observed, or its claim expired
)

// statusStates maps each user-facing status to the claim states that an event with that
// status can have in the store. The order matters, because defaultStatus uses the first
// match: done must come before discarded, and unknown before held.
var statusStates = []struct {
	status EventStatus
	states []lock.State
}{
	{StatusPending, []lock.State{lock.StateAccepted}},
	{StatusRunning, []lock.State{lock.StateRunning}},
	{StatusDone, []lock.State{lock.StateDone}},
	{StatusFailed, []lock.State{lock.StateReleased}},
	{StatusUnknown, []lock.State{lock.StateUnknown}},
	{StatusHeld, []lock.State{lock.StateUnknown, lock.StateReleased}},
	{StatusDead, []lock.State{lock.StateDead, lock.StateReleased, lock.StateUnknown}},
	{StatusDiscarded, []lock.State{lock.StateDone}},
	{StatusForgotten, []lock.State{lock.StateTombstone}},
	{StatusNewer, []lock.State{lock.StateNewer}},
}

// Values of Query.Status that select the events behind a count, whatever their status.
const (
	SelectRetrying   = "retrying"   // not successful so far, and tried again without an operator
	SelectUnfinished = "unfinished" // retrying, held, dead or in the inbox
)

// StatusFilters returns the values that Query.Status accepts.
func StatusFilters() []string { return append(Statuses(), SelectRetrying, SelectUnfinished) }

// selectedBy reports whether one of [StatusFilters] selects the event r.
func (s *Scope) selectedBy(r *lock.Record, filters ...string) bool {
	status := s.status(r)
	untried := r.Attempt == 0 || r.Cause == lock.CauseWaiting
	underway := status == StatusRunning && r.Attempt > 1 || status == StatusPending && !untried
	retrying := underway || status == StatusFailed || status == StatusUnknown
	unfinished := retrying || status == StatusHeld || status == StatusDead || r.Acknowledged()
	return slices.ContainsFunc(filters, func(filter string) bool {
		switch filter {
		case SelectRetrying:
			return retrying
		case SelectUnfinished:
			return unfinished
		}
		return filter == string(status)
	})
}

// Statuses returns the statuses by which events can be selected.
func Statuses() (names []string) {
	for _, row := range statusStates {
		names = append(names, string(row.status))
	}
	return names
}

// defaultStatus converts a claim state to its usual user-facing status. It never returns
// held or discarded, which depend on more than the state (see [Scope.status]).
func defaultStatus(state lock.State) EventStatus {
	for _, row := range statusStates {
		if row.states[0] == state {
			return row.status
		}
	}
	return StatusAbsent
}

func (s *Scope) status(r *lock.Record) EventStatus {
	canBeHeld := r.State == lock.StateUnknown || r.State == lock.StateReleased
	switch {
	case !r.Exists():
		return StatusAbsent
	case r.Newer():
		return StatusNewer
	case r.Role == lock.RoleAlias:
		return StatusAlias
	case r.State == lock.StateDone && r.Cause == lock.CauseDiscarded:
		return StatusDiscarded
	case r.DeadAtBroker():
		return StatusDead
	case canBeHeld && s.waitingFor(r) == WaitsForOperator:
		return StatusHeld
	}
	return defaultStatus(r.State)
}
