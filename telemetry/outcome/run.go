package outcome

import (
	"oncegate/lock"
	"oncegate/transport/agentproto"
)

// A Run tells what became of a request that oncegate tried to send to the app. It is empty for a
// delivery that oncegate answered by itself, such as a duplicate. The values are stored.
type Run string

// Values of Run.
const (
	RunSucceeded Run = "succeeded"
	RunUnknown   Run = "unknown"   // the request reached the app, and may have taken effect
	RunNoEffect  Run = "no_effect" // the request reached the app, and changed nothing
	RunUnsent    Run = "unsent"    // the request did not reach the app
)

// RunOf returns the Run of an attempt that ended with o. agent is what the PHP agent reported, or
// nil.
func RunOf(o *lock.Outcome, agent *agentproto.Outcome) Run {
	switch {
	case o.Cause == lock.CauseUnsent:
		return RunUnsent
	case agent != nil && agent.Earlier, o.Cause == lock.CauseContended:
		return RunNoEffect // o describes another attempt, so the handler did not start
	case o.State == lock.StateDone:
		return RunSucceeded
	case o.State == lock.StateUnknown:
		return RunUnknown
	}
	return RunNoEffect
}

// RunResults returns the results which show that a delivery reached the app.
func RunResults() []Result { return []Result{Fresh, Failed, Unknown, Observed, Unclaimed} }

// Reached reports whether the request reached the app.
func (r Run) Reached() bool { return r != "" && r != RunUnsent }

// MayHaveEffect reports whether the run succeeded or had an unknown outcome.
func (r Run) MayHaveEffect() bool { return r == RunSucceeded || r == RunUnknown }

// NoteUnclaimed records the events of a delivery that was forwarded without a claim. keys may be
// empty.
func (r *Report) NoteUnclaimed(keys, tags []string, itemTags [][]string) {
	if len(keys) == 0 {
		return
	}
	r.Key = keys[0]
	r.MoreKeys = keys[1:]
	r.Tags = tags
	r.ItemTags = itemTags
	r.NoClaim = true
}
