package agentproto

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
)

// A Result is the way in which an operation ended.
type Result string

// Values of Result.
const (
	Committed  Result = "committed"   // the event took effect completely
	RolledBack Result = "rolled_back" // the run changed nothing, or its changes were rolled back
	Partial    Result = "partial"     // a run has changed something, and has failed or is still going
	Busy       Result = "busy"        // another run has locked the marker
	Absent     Result = "absent"      // a query found no marker
	OK         Result = "ok"          // an install, prune or check operation succeeded
	Failed     Result = "error"       // the agent could not perform the operation; see Outcome.Error
)

// results returns the results that the operation can have, apart from Failed.
func (op Operation) results() []Result {
	switch op {
	case Run:
		return []Result{Committed, RolledBack, Partial, Busy}
	case Query, Cancel:
		return []Result{Committed, Absent, Partial, Busy}
	}
	return []Result{OK}
}

// An Outcome is the agent's response to a ticket.
type Outcome struct {
	Nonce  string `json:"nonce,omitempty"`
	Result Result `json:"outcome"`
	// Earlier is true if the agent found a marker from an earlier attempt, and so did not run
	// the handler. Result then describes that earlier attempt.
	Earlier bool `json:"earlier,omitempty"`
	// Steps lists what the attempt had done at the time At, apart from Omitted steps that did not
	// fit. Unless Ended is true or Result is Committed, the attempt may have done more afterwards.
	Steps   Steps     `json:"steps,omitempty"`
	Omitted int       `json:"omitted,omitempty"`
	At      time.Time `json:"at,omitzero"`
	Ended   bool      `json:"ended,omitempty"`
	// Skipped is true if the handler succeeded without the work that Ticket.MustWork requires.
	Skipped bool `json:"skipped,omitempty"`
	// Message is the start of the exception's message. It can contain customers' data, so only
	// the event's claim may store it.
	Message   string     `json:"message,omitempty"`
	Exception *Exception `json:"exception,omitempty"`
	Error     Error      `json:"error,omitempty"`
	// FailedSend is true if a mail or a queue push threw in a run that was rolled back. The
	// server may still have accepted it, in which case each retry repeats it.
	FailedSend bool `json:"failed_send,omitempty"`
	// SQL accompanies ErrMissingTable. See [MissingTableError].
	SQL string `json:"sql,omitempty"`
	// Warning can accompany the success of a check or install operation.
	Warning Warning `json:"warning,omitempty"`
	// Mode is the mode in which the attempt ran. oncegate sets it, not the agent.
	Mode Mode `json:"-"`
}

// An Exception identifies a PHP exception. It omits the message, which may contain data from
// the request.
type Exception struct {
	Class string `json:"class"` // the exception's class
	File  string `json:"file"`  // the file that led to the exception, relative to the app
	Line  int    `json:"line"`  // the line in that file
}

// String returns the exception's class and location, or "" if e is nil.
func (e *Exception) String() string {
	if e == nil {
		return ""
	}
	return fmt.Sprintf("%s at %s:%d", e.Class, e.File, e.Line)
}

// Atomic reports whether the event committed without a detected external effect.
func (o *Outcome) Atomic() bool {
	return o.Result == Committed && o.ExternalEffects() == ""
}

// ExternalEffects describes the effects that a rollback cannot undo, or returns "".
func (o *Outcome) ExternalEffects() string {
	return o.Steps.Where(Step.external).Join(Step.Action)
}

// Limits on the texts of an Outcome, in bytes.
const (
	maxName    = 250
	maxMessage = 500
	maxSQL     = 2000
)

// Sanitize shortens the outcome's texts and removes unprintable characters from them, so
// that they are safe to store and display.
func (o *Outcome) Sanitize() {
	if extra := len(o.Steps) - maxSteps; extra > 0 {
		o.Steps = o.Steps[:maxSteps]
		o.Omitted += extra
	}
	o.Steps.sanitize()
	o.Message = printable(o.Message, maxMessage)
	if e := o.Exception; e != nil {
		e.Class = printable(e.Class, maxName)
		e.File = printable(e.File, maxName)
	}
}

func printable(s string, limit int) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s[:min(len(s), limit)], ""))
}

// SignOutcome returns the value of OutcomeHeader that the agent would send for o.
func (k Key) SignOutcome(o *Outcome) string { return k.sign("outcome", o) }

// ParseOutcome returns the verified and sanitized outcome of ticket t from the headers of the
// app's response. If there is no valid outcome, or if the agent reports a failure,
// ParseOutcome returns nil and an [Error].
func (k Key) ParseOutcome(h http.Header, t *Ticket) (*Outcome, error) {
	values := h.Values(OutcomeHeader)
	if len(values) == 0 {
		if err := Error(h.Get(ErrorHeader)); slices.Contains(unsignedErrors, err) {
			return nil, err
		}
		return nil, ErrNoOutcome
	}
	o := new(Outcome)
	err := k.verify("outcome", values[0], o)
	switch {
	case err != nil, len(values) > 1, o.Nonce != t.Nonce:
		return nil, ErrBadOutcome
	case o.Error == ErrMissingTable && o.SQL != "":
		return nil, &MissingTableError{SQL: printable(o.SQL, maxSQL)}
	case o.Result == Failed && messages[o.Error] != "":
		return nil, o.Error
	case !slices.Contains(t.Operation.results(), o.Result):
		return nil, ErrBadOutcome
	}
	o.Mode = t.Mode
	o.Nonce = ""
	o.Error = ""
	o.Sanitize()
	return o, nil
}
