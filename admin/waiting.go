package admin

import (
	"time"

	"oncegate/config"
	"oncegate/lock"
)

// What a claim that is not done waits for.
const (
	WaitsForApp      = "app"      // an attempt runs, or the app may still be working on the last one
	WaitsForLapse    = "lapse"    // the lease is over; the next look finds that out
	WaitsForDelivery = "delivery" // the next delivery makes another attempt
	WaitsForWorker   = "worker"   // the inbox delivers it when it is due
	WaitsForObject   = "object"   // in the inbox, an earlier event of its object goes first
	WaitsForWitness  = "witness"  // the witness is asked whether the effect exists
	WaitsForOperator = "operator" // nothing happens until a person decides
)

// witnessTime is how long a witness has to settle a claim once the app has ended. It is
// asked many times in that; one that still can't tell needs a person.
const witnessTime = 10 * time.Minute

// waitingFor says what a record waits for; "" where it is at rest.
func (s *Scope) waitingFor(r *lock.Record) string {
	gaveUp := s.orphaned || s.gaveUp(r)
	switch {
	case r.Newer():
		return WaitsForOperator // with the release that wrote it
	case r.Role != lock.RoleEvent, !r.Exists():
		return ""
	case r.State == lock.StateDone, r.State == lock.StateTombstone:
		return ""
	case r.State == lock.StateRunning && r.Lease > 0:
		return WaitsForApp
	case r.State == lock.StateRunning:
		return WaitsForLapse
	case r.State == lock.StateAccepted && !gaveUp && r.Queued():
		return WaitsForObject
	case r.State == lock.StateAccepted && !gaveUp:
		return WaitsForWorker
	case r.State == lock.StateReleased && !gaveUp && r.Reason != lock.ReasonOlder:
		return WaitsForDelivery
	case r.State != lock.StateUnknown: // dead; or nothing comes to it
		return WaitsForOperator
	case s.OnUnknown == lock.WitnessUnknown && min(r.Written, -r.RunsUntil) < witnessTime:
		return WaitsForWitness
	case s.OnUnknown != lock.RetryUnknown, s.Attempts > 0 && r.Unanswered >= s.Attempts, r.Acknowledged() && !r.Scheduled():
		return WaitsForOperator
	case r.RunsUntil > 0:
		return WaitsForApp
	case gaveUp:
		return WaitsForOperator
	case r.Acknowledged():
		return WaitsForWorker
	}
	return WaitsForDelivery
}

// gaveUp reports whether the sender's last try has come, counted from its first.
func (s *Scope) gaveUp(r *lock.Record) bool {
	return !r.Acknowledged() && s.RetryWindow > 0 && r.FirstSeen > s.RetryWindow
}

func (s *Scope) hasDeadline(r *lock.Record) bool {
	return !r.Acknowledged() && s.RetryWindow > 0 && s.waitingFor(r) != ""
}

func (s *Scope) policy() config.UnknownPolicy {
	switch {
	case s.orphaned:
		return ""
	case s.OnUnknown == lock.HoldUnknown:
		return config.UnknownHold
	case s.OnUnknown == lock.WitnessUnknown:
		return config.UnknownWitness
	}
	return config.UnknownRetry
}
