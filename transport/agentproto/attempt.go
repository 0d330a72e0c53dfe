package agentproto

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
)

// An Ending is the way in which an [Attempt] ended.
type Ending string

// Values of Ending.
const (
	EndSucceeded   Ending = "succeeded"   // the handler finished
	EndThrew       Ending = "threw"       // an uncaught exception stopped the handler
	EndFailed      Ending = "failed"      // the handler reported a failure without an exception
	EndSkipped     Ending = "skipped"     // an operator's retry reported success but did no work
	EndInterrupted Ending = "interrupted" // the end was not reported, so steps may be missing
)

// An Attempt describes what one run of a handler or job did.
type Attempt struct {
	Number     int        `json:"number,omitempty"`    // the attempt's number; omitted if it is not known
	Generation int        `json:"generation"`          // the generation of the attempt's marker
	At         time.Time  `json:"at,omitzero"`         // when the steps were last recorded, on PHP's clock
	Ending     Ending     `json:"ending"`              // succeeded, threw, failed, skipped (a retry that did no work) or interrupted (steps may be missing)
	Partial    bool       `json:"partial,omitempty"`   // the attempt did some work and did not finish
	Steps      Steps      `json:"steps,omitempty"`     // the steps, in order
	Omitted    int        `json:"omitted,omitempty"`   // how many further steps did not fit in the list
	Exception  *Exception `json:"exception,omitempty"` // the uncaught exception
	Message    string     `json:"message,omitempty"`   // the exception's message, if it is stored and bodies were requested
}

// Attempts lists an event's partial attempts and its latest one, oldest first. The event's
// claim stores them, because an event can be held for longer than the delivery log is kept.
type Attempts []Attempt

// maxAttempts is the number of attempts that a claim stores.
const maxAttempts = 6

// AttemptsOf returns the attempts in a claim, without their exceptions' messages.
func AttemptsOf(d lock.Detail) (all Attempts) {
	if json.Unmarshal([]byte(d.Text), &all) != nil {
		return nil
	}
	return all
}

// AttemptsWithMessages is like [AttemptsOf], but includes the messages unless they have been
// erased or cannot be decrypted. They can contain customers' data.
func AttemptsWithMessages(d lock.Detail) Attempts {
	all := AttemptsOf(d)
	var messages map[int]string // by index
	if data, err := lock.Unseal(d.Private); err == nil && json.Unmarshal(data, &messages) == nil {
		for i := range all {
			all[i].Message = messages[i]
		}
	}
	return all
}

// Detail returns the attempts in the form that a claim stores.
func (all Attempts) Detail() lock.Detail {
	if len(all) == 0 {
		return lock.Detail{}
	}
	public := slices.Clone(all)
	messages := map[int]string{}
	for i, a := range all {
		if a.Message != "" {
			messages[i] = a.Message
			public[i].Message = ""
		}
	}
	text, _ := json.Marshal(public) // cannot fail, because the times were parsed from JSON
	d := lock.Detail{Text: string(text), Group: all.group()}
	if len(messages) > 0 {
		private, _ := json.Marshal(messages) // strings always marshal
		d.Private = lock.Seal(private)
	}
	return d
}

// with returns the attempts followed by a, which replaces any attempt of its generation, except
// an earlier one that may have done work.
func (all Attempts) with(a Attempt) Attempts {
	all = slices.DeleteFunc(all, func(old Attempt) bool {
		earlierWork := old.Partial && old.Number > 0 && old.Number < a.Number
		return old.Generation >= a.Generation && !earlierWork
	})
	all = append(all, a)
	if len(all) > maxAttempts {
		return all.withoutOne()
	}
	return all
}

// withoutOne drops an early attempt, and counts its steps as omitted. It keeps the first partial
// attempt, which usually did the most, and the first one that shows that steps may be missing.
func (all Attempts) withoutOne() Attempts {
	first := max(0, slices.IndexFunc(all, func(a Attempt) bool { return a.Partial }))
	interrupted := slices.IndexFunc(all, func(a Attempt) bool { return a.Partial && a.Ending == EndInterrupted })
	drop := 1
	for drop == first || drop == interrupted {
		drop++
	}
	all[first].Omitted += len(all[drop].Steps) + all[drop].Omitted
	return slices.Delete(all, drop, drop+1)
}

// Last returns the latest attempt, or the zero Attempt if there is none.
func (all Attempts) Last() Attempt {
	if len(all) == 0 {
		return Attempt{}
	}
	return all[len(all)-1]
}

// Partial returns the attempts that did some work and did not finish.
func (all Attempts) Partial() Attempts {
	return slices.DeleteFunc(slices.Clone(all), func(a Attempt) bool { return !a.Partial })
}

// Steps returns the steps of all the attempts.
func (all Attempts) Steps() (steps Steps) {
	for _, a := range all {
		steps = append(steps, a.Steps...)
	}
	return steps
}

// group returns an ID that is the same for events that need the same repair: the same steps
// failed in the same way, and the same kinds of step took effect. It returns "" if no attempt was
// partial.
func (all Attempts) group() string {
	var facts []string
	for _, a := range all.Partial() {
		facts = append(facts, fmt.Sprintln(a.Ending, a.Exception, a.Omitted > 0))
		for _, s := range a.Steps {
			switch {
			case s.Failed():
				facts = append(facts, fmt.Sprintln(s, s.File, s.Line))
			case s.TookEffect(), s.InDoubt():
				facts = append(facts, fmt.Sprintln(s))
			}
		}
	}
	if len(facts) == 0 {
		return ""
	}
	slices.Sort(facts)
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(slices.Compact(facts), ""))))
}

// attempt returns the attempt that o describes, without its number and generation.
func (o *Outcome) attempt() Attempt {
	a := Attempt{At: o.At, Partial: o.Result == Partial, Steps: o.Steps, Omitted: o.Omitted, Exception: o.Exception, Message: o.Message}
	switch {
	case o.Result == Committed:
		a.Ending = EndSucceeded
	case o.Skipped:
		a.Ending = EndSkipped
	case !o.Ended:
		a.Ending = EndInterrupted
	case o.Exception != nil:
		a.Ending = EndThrew
		a.Steps = o.Steps.doubtingLastCall()
	default:
		a.Ending = EndFailed
	}
	return a
}
