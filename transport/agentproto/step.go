package agentproto

import (
	"fmt"
	"slices"
	"strings"
)

// A StepKind is the type of a [Step].
type StepKind string

// Values of StepKind.
const (
	StepWrite StepKind = "write" // an SQL statement that changes a table
	StepCall  StepKind = "call"  // an HTTP request that can change something
	StepRead  StepKind = "read"  // an HTTP request that only reads
	StepMail  StepKind = "mail"  // a mail that is sent directly
	StepJob   StepKind = "job"   // a job that is queued
	StepOther StepKind = "other" // another effect, such as a cache write
)

// A StepResult is the way in which a [Step] ended.
type StepResult string

// Values of StepResult.
const (
	StepSaved      StepResult = "saved"       // the database committed the write
	StepRolledBack StepResult = "rolled_back" // the step was undone
	StepDone       StepResult = "done"        // the step took effect outside the database
	StepRejected   StepResult = "rejected"    // the other side refused the step
	StepNotSent    StepResult = "not_sent"    // a mail did not leave, because the app could not connect or log in to the server
	StepUncertain  StepResult = "uncertain"   // the step may or may not have taken effect
	StepFailed     StepResult = "failed"      // a read did not succeed
	StepStarted    StepResult = "started"     // the agent sees only the start of such a step
)

// String returns the result in plain words, such as "rolled back".
func (r StepResult) String() string { return strings.ReplaceAll(string(r), "_", " ") }

// A Step is one thing that an attempt did. It contains only names, never values.
type Step struct {
	Kind       StepKind   `json:"kind"`                 // write, call, read, mail, job or other
	Verb       string     `json:"verb,omitempty"`       // the SQL verb or HTTP method
	Name       string     `json:"name"`                 // the table, host or class, or a fixed phrase for the kind other
	Result     StepResult `json:"result"`               // saved, rolled_back, done, rejected, not_sent, uncertain, failed (a read) or started (the result is not observed)
	Connection string     `json:"connection,omitempty"` // the database connection of a write, unless it is the default one
	Reason     string     `json:"reason,omitempty"`     // the reason for the result, such as "status 401" or "timed out"
	Rows       int        `json:"rows,omitempty"`       // the total number of rows that a write changed, if known
	Times      int        `json:"times,omitempty"`      // how often the step ran, if more than once
	File       string     `json:"file,omitempty"`       // the file that ran the step, relative to the app
	Line       int        `json:"line,omitempty"`       // the line in that file
}

// Action returns a phrase such as "update orders" or "POST api.example".
func (s Step) Action() string {
	verb := s.Verb
	switch s.Kind {
	case StepMail:
		verb = "mail"
	case StepJob:
		verb = "queue"
	}
	action := strings.TrimSpace(verb + " " + s.Name)
	if s.Connection != "" {
		action += " on " + s.Connection
	}
	return action
}

// String returns the action and, if the step failed or was undone, its result. An example is
// "POST api.example (rejected: status 401)".
func (s Step) String() string {
	switch {
	case s.Result == StepSaved, s.Result == StepDone, s.Result == StepStarted:
		return s.Action()
	case s.Reason == "":
		return fmt.Sprintf("%s (%s)", s.Action(), s.Result)
	}
	return fmt.Sprintf("%s (%s: %s)", s.Action(), s.Result, s.Reason)
}

// Failed reports whether the step was rejected or not sent, failed, or has an uncertain result.
func (s Step) Failed() bool {
	return s.Result == StepRejected || s.Result == StepNotSent || s.Result == StepUncertain || s.Result == StepFailed
}

// TookEffect reports whether the step is known to have changed something.
func (s Step) TookEffect() bool {
	if s.Kind == StepRead {
		return false
	}
	return s.Result == StepSaved || s.Result == StepDone
}

// InDoubt reports whether the step may or may not have changed something.
func (s Step) InDoubt() bool {
	if s.Kind == StepRead {
		return false
	}
	return s.Result == StepUncertain || s.Result == StepStarted
}

// external reports whether the step happened outside the app's default database.
func (s Step) external() bool {
	isRow := s.Kind == StepWrite || s.Result == StepSaved || s.Result == StepRolledBack
	if isRow {
		return s.Connection != ""
	}
	return s.Result != StepFailed
}

// Steps is a list of steps in the order in which each first ran.
type Steps []Step

// Where returns the steps for which keep returns true.
func (steps Steps) Where(keep func(Step) bool) Steps {
	return slices.DeleteFunc(slices.Clone(steps), func(s Step) bool { return !keep(s) })
}

// Join returns the distinct results of describe, separated by commas.
func (steps Steps) Join(describe func(Step) string) string {
	var phrases []string
	for _, s := range steps {
		if phrase := describe(s); !slices.Contains(phrases, phrase) {
			phrases = append(phrases, phrase)
		}
	}
	return strings.Join(phrases, ", ")
}

// String describes the steps in one line, or returns "" if there are none.
func (steps Steps) String() string { return steps.Join(Step.String) }

// doubtingLastCall returns the steps of an attempt that threw an exception. If the last thing that
// it did was a call, that call becomes uncertain, because an API can report an error with a 2xx.
func (steps Steps) doubtingLastCall() Steps {
	steps = slices.Clone(steps)
	for i, s := range steps {
		// In a loop, a later step ran after the last call only if it ran as often.
		cameAfter := func(later Step) bool { return later.Failed() || max(later.Times, 1) >= s.Times }
		if s.Kind == StepCall && s.Result == StepDone && !slices.ContainsFunc(steps[i+1:], cameAfter) {
			steps[i].Result = StepUncertain
			steps[i].Reason = "the handler threw after a 2xx"
		}
	}
	return steps
}

// Limits on the number of steps in an outcome, and on the bytes in each of their texts.
const (
	maxSteps    = 50
	maxStepText = 120
)

// sanitize makes the steps safe to store and display. It also restores each File that the agent
// left out because the step before has the same one.
func (steps Steps) sanitize() {
	for i := range steps {
		s := &steps[i]
		for _, text := range []*string{(*string)(&s.Kind), (*string)(&s.Result), &s.Verb, &s.Name, &s.Connection, &s.Reason, &s.File} {
			*text = printable(*text, maxStepText)
		}
		if i > 0 && s.File == "" && s.Line != 0 {
			s.File = steps[i-1].File
		}
	}
}
