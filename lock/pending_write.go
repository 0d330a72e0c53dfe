package lock

import (
	"bytes"
	"time"
)

// A pendingWrite is one write that waits for the store: the end of an attempt on one
// key, or the undoing of a begin whose reply never came. Its change may be sent
// again, however late.
type pendingWrite struct {
	key    Key
	token  Token
	change Change
	// undo is the begin that was given up; it is not sent. The change that
	// undoes it is made from what stands.
	undo      *Change
	retention time.Duration // of an undone begin
	// stood is what the begin was made over; nil: nothing. Its request is left out
	// where the begin wrote the same.
	stood       *Record
	sameRequest bool

	// While the end of an attempt is pending, its claim is renewed as what it was:
	// held, with this lease, last renewed then; zero where that was in an earlier
	// process. No held or zero lease: it is not.
	held    *Record
	lease   time.Duration
	renewed time.Time
	// appUntil is when the app can't be working any more; zero: it has ended.
	appUntil time.Time
	// grace is what an unknown ending leaves its holder beyond that, and from when it is written.
	grace time.Duration

	// text and would are for a Leftover: change is the flusher's alone.
	text  string
	would State

	failed  bool   // it failed alone,
	written uint64 // when the store had taken so many round trips,
	stuck   bool   // and again when it had taken more

	saved    uint64 // its number in the journal; zero: it is not there
	standing Record // what stood last
	fenced   bool   // found another's claim
	reported bool   // of that
}

// undoOf is the undoing of a begin that was made over stood, which may be nothing.
func undoOf(begin *Change, stood *Record, p *Policy) *pendingWrite {
	kept := *begin
	d := &pendingWrite{key: begin.Next.Key, token: begin.Next.Token, undo: &kept, retention: p.Retention}
	if stood.Exists() {
		before := *stood
		if before.Request != nil && bytes.Equal(before.Request, kept.Next.Request) {
			before.Request, d.sameRequest = nil, true
		}
		d.stood = &before
	}
	kept.Next.Request = nil // what a begin wrote is in the store, or never will be
	return d
}

// appLeft is how long the app may still be working on the attempt.
func (d *pendingWrite) appLeft() time.Duration {
	if d.appUntil.IsZero() {
		return 0
	}
	return max(0, time.Until(d.appUntil))
}

// proves reports whether it says that the event is done.
func (d *pendingWrite) proves() bool { return d.undo == nil && d.change.Next.State == StateDone }

// rank says which writes go first when the store is back.
func (d *pendingWrite) rank() int {
	if d.proves() && !d.stuck {
		return 0
	}
	return 1
}

// due returns the change as it is to be sent now.
func (d *pendingWrite) due() Change {
	if n := &d.change.Next; d.undo == nil && n.State == StateUnknown && (n.RunsUntil > 0 || d.grace > 0) {
		n.RunsUntil = d.appLeft() + d.grace
	}
	return d.change
}

type flushStep uint8

const (
	stepWritten flushStep = iota // written, or settled otherwise
	stepLate                     // written over another's ending
	stepAgain                    // to be sent in its new form
	stepWaits                    // a 2xx that another's attempt, or release, keeps from being written
)

// next says what the standing record makes of a pending write whose change was sent.
func (d *pendingWrite) next(st *Record) flushStep {
	d.standing = *st
	late := d.change.Next.Mark&MarkLate != 0
	switch {
	case st.Version == d.change.Next.Version:
		if late {
			return stepLate
		}
		return stepWritten
	case d.undo != nil:
		return stepAgain
	case heldBy(st, d.token) && !late, !st.Exists():
		// No record: the store has forgotten the claim, and nobody took it over. Or another
		// did it a retention ago, so no worker may run it unasked.
		if n := &d.change.Next; !st.Exists() && n.Acknowledged() && time.Since(d.renewed) > d.lease {
			n.State, n.Mark = StateDead, n.Mark|MarkDoubt
		}
		d.change.Expect = st.Version
		d.change.Next.Version = NewVersion()
		return stepAgain
	}
	d.fenced = true
	n := &d.change.Next
	if n.State != StateDone || n.Mark&markDecisions != st.Mark&markDecisions {
		return stepWritten // it is no proof, or an operator has decided since
	}
	if st.Newer() {
		return stepWaits // until a newer release says what has become of it
	}
	switch st.State {
	case StateUnknown, StateReleased, StateAccepted, StateDead:
		// A 2xx is proof, however late.
		d.change.Expect = st.Version
		n.Version = NewVersion()
		n.Mark |= MarkLate | st.Mark&(MarkDoubt|MarkInbox)
		n.Attempt = st.Attempt
		n.Unanswered = st.Unanswered
		n.Deliveries = st.Deliveries
		return stepAgain
	case StateRunning:
		return stepWaits
	}
	return stepWritten
}

// undoing returns the change after which a given-up begin can't stand, even if
// it is still under way.
func (d *pendingWrite) undoing(st *Record) (Change, bool) {
	begin := d.undo
	switch {
	case heldBy(st, d.token):
		from, stood := begin.Next, d.stood
		from.Request = st.Request
		if d.sameRequest {
			before := *d.stood
			before.Request, stood = st.Request, &before
		}
		return Change{Expect: st.Version, Next: undone(&from, stood, ReasonGivenUp, d.retention)}, true
	case !st.Exists() && begin.Expect == None:
		return Change{Expect: None, Next: undone(&begin.Next, nil, ReasonGivenUp, d.retention)}, true
	case st.Exists() && st.Version == begin.Expect:
		next := *st
		next.Version = NewVersion()
		return Change{Expect: st.Version, Next: next}, true
	}
	return Change{}, false
}

// undone returns the record that takes the place of one that was begun, and of
// which nothing was sent: what stood before. Where nothing did, that is a released
// claim, for something must be in the way of a begin that comes late.
func undone(begun, stood *Record, reason string, retention time.Duration) (next Record) {
	if stood == nil {
		next = *begun
		next.State, next.Reason = StateReleased, reason
		next.Lease, next.RunsUntil, next.Retain = 0, 0, retention
	} else {
		next = *stood
		next.Deliveries = begun.Deliveries
		next.Lease, next.RunsUntil = 0, max(0, stood.RunsUntil)
		if stood.Expires() {
			next.Retain = max(stood.Retain, retention)
		}
	}
	next.Version = NewVersion()
	return next
}

// lighten drops what is large from a change that the store refuses, the kept request
// before the answer's body: rather a claim without them than one that never ends. It
// reports whether there was anything.
func (d *pendingWrite) lighten() bool {
	n := &d.change.Next
	switch {
	case d.undo != nil, n.Acknowledged(): // whose request is the event
		return false
	case n.Request != nil:
		n.Request = nil
	case n.AnswerBody != nil:
		n.AnswerBody = nil
		n.AnswerHeader = stubbed(n.AnswerHeader)
		n.Reason = ReasonOversized
	default:
		return false
	}
	return true
}

// renewal returns the change that renews the claim while its end is pending; false
// where it is not time, or no longer this process's claim.
func (d *pendingWrite) renewal() (Change, bool) {
	if d.undo != nil || d.fenced || d.held == nil || d.lease == 0 || time.Since(d.renewed) < d.lease/3 {
		return Change{}, false
	}
	next := *d.held
	next.Version, next.State, next.Reason = NewVersion(), StateRunning, ""
	next.Lease, next.RunsUntil, next.Retain = d.lease, d.appLeft(), 0
	return Change{Expect: d.change.Expect, Next: next}, true
}
