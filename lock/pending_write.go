package lock

import (
	"bytes"
	"time"
)

// A pendingWrite is a write to one claim that is retried until it is saved. It either ends
// an attempt or undoes a claim that the store never confirmed. It is safe to resend at any
// time.
type pendingWrite struct {
	key    Key
	token  Token
	change Change
	// undo, if set, is a write that tried to claim the event but got no reply from the
	// store. It is never resent. undoChange uses it to compute the change that reverts it.
	undo      *Change
	retention time.Duration // how long to keep the record after the claim is undone
	// previous is the record to restore when the claim is undone, or nil. If sameRequest is
	// set, its request is omitted because the claim has the same one.
	previous    *Record
	sameRequest bool

	// These fields are used to keep renewing the claim until the outcome is saved. held is
	// the running claim and lease is its lease duration; nothing is renewed if either is
	// unset. renewed is the time of the last renewal, or zero if the write was loaded from a
	// journal.
	held    *Record
	lease   time.Duration
	renewed time.Time
	// appUntil is the latest time at which the app may be working, or zero if it has
	// finished.
	appUntil time.Time
	// grace is how much longer an unknown outcome delays the next attempt, so that the real
	// outcome can still be reported.
	grace time.Duration

	// text and target are copies of the event key and the new state. Other goroutines read
	// them instead of change, which is modified during retries.
	text   string
	target State

	failed  bool   // the write has failed in a batch of its own
	written uint64 // the number of successful write round trips at that time
	stuck   bool   // it failed again although other writes had succeeded since

	saved    uint64 // journal number, or zero
	current  Record // as last seen in the store
	fenced   bool   // the claim was taken over
	reported bool   // EventFenced has been reported
}

// undoOf returns the write that reverts begin, a write that tried to claim an event.
// previous is the record that begin was meant to replace, and may be absent.
func undoOf(begin *Change, previous *Record, p *Policy) *pendingWrite {
	kept := *begin
	d := &pendingWrite{key: begin.Next.Key, token: begin.Next.Token, undo: &kept, retention: p.Retention}
	if previous.Exists() {
		before := *previous
		if before.Request != nil && bytes.Equal(before.Request, kept.Next.Request) {
			before.Request, d.sameRequest = nil, true
		}
		d.previous = &before
	}
	kept.Next.Request = nil // if the claim was written, the store has the request
	return d
}

// appLeft returns how much longer the app may be working on the attempt.
func (d *pendingWrite) appLeft() time.Duration {
	if d.appUntil.IsZero() {
		return 0
	}
	return max(0, time.Until(d.appUntil))
}

// marksDone reports whether the write marks its event as done.
func (d *pendingWrite) marksDone() bool { return d.undo == nil && d.change.Next.State == StateDone }

// rank returns the sort key for doneFirst. Lower ranks are sent first.
func (d *pendingWrite) rank() int {
	if d.marksDone() && !d.stuck {
		return 0
	}
	return 1
}

// due returns the change to send, with RunsUntil adjusted for the time that has passed.
func (d *pendingWrite) due() Change {
	if n := &d.change.Next; d.undo == nil && n.State == StateUnknown && (n.RunsUntil > 0 || d.grace > 0) {
		n.RunsUntil = d.appLeft() + d.grace
	}
	return d.change
}

type flushStep uint8

const (
	stepWritten flushStep = iota // saved, or no longer needed
	stepLate                     // saved as done after the attempt had lost its claim
	stepAgain                    // must be sent again with an updated change
	stepWaits                    // a 2xx blocked by a running attempt or a newer release's record
)

// next returns the next step after the change was sent and the store returned st. It updates
// the change if that must be sent again.
func (d *pendingWrite) next(st *Record) flushStep {
	d.current = *st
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
		// A missing record usually means that the store lost it. But if our lease has
		// expired, another attempt may have finished the event and its retention may have
		// passed. Mark an inbox event dead in that case, so that it does not run again
		// automatically.
		if n := &d.change.Next; !st.Exists() && n.Acknowledged() && time.Since(d.renewed) > d.lease {
			n.State, n.Mark = StateDead, n.Mark|MarkUncertain
		}
		d.change.Expect = st.Version
		d.change.Next.Version = NewVersion()
		return stepAgain
	}
	d.fenced = true
	n := &d.change.Next
	if n.State != StateDone || n.Mark&markDecisions != st.Mark&markDecisions {
		return stepWritten // not a success, or overruled by an operator
	}
	if st.Newer() {
		return stepWaits // a newer release must resolve the claim first
	}
	switch st.State {
	case StateUnknown, StateReleased, StateAccepted, StateDead:
		// Even a late 2xx proves that the event took effect.
		d.change.Expect = st.Version
		n.Version = NewVersion()
		n.Mark |= MarkLate | st.Mark&(MarkUncertain|MarkInbox)
		n.Attempt = st.Attempt
		n.Generation = max(n.Generation, st.Generation)
		n.NoResponses, n.Unknowns = st.NoResponses, st.Unknowns
		n.Deliveries = st.Deliveries
		return stepAgain
	case StateRunning:
		return stepWaits
	}
	return stepWritten
}

// undoChange returns the change that reverts a claim that the store never confirmed. If the
// claim has not been written yet, the change makes that write fail when it arrives.
// undoChange returns false if no change is needed.
func (d *pendingWrite) undoChange(st *Record) (Change, bool) {
	begin := d.undo
	switch {
	case heldBy(st, d.token):
		from, previous := begin.Next, d.previous
		from.Request = st.Request
		if d.sameRequest {
			before := *d.previous
			before.Request, previous = st.Request, &before
		}
		return Change{Expect: st.Version, Next: undoneRecord(&from, previous, ReasonUndone, d.retention)}, true
	case !st.Exists() && begin.Expect == None:
		return Change{Expect: None, Next: undoneRecord(&begin.Next, nil, ReasonUndone, d.retention)}, true
	case st.Exists() && st.Version == begin.Expect:
		next := *st
		next.Version = NewVersion()
		return Change{Expect: st.Version, Next: next}, true
	}
	return Change{}, false
}

// undoneRecord returns the record that gives back a claim for which nothing was sent to the
// app. begun is the running claim, and previous is the record that it replaced, which is
// restored. If previous is nil, the result is a released claim, whose existence stops a
// delayed write from creating the running claim again.
func undoneRecord(begun, previous *Record, reason string, retention time.Duration) (next Record) {
	if previous == nil {
		next = *begun
		next.State, next.Reason = StateReleased, reason
		next.Lease, next.RunsUntil, next.Retain = 0, 0, retention
	} else {
		next = *previous
		next.Deliveries = begun.Deliveries
		next.Lease, next.RunsUntil = 0, max(0, previous.RunsUntil)
		if previous.Expires() {
			next.Retain = max(previous.Retain, retention)
		}
	}
	next.Version = NewVersion()
	return next
}

// shrink drops the request, or else the response body, from a change that the store rejects.
// Losing them is better than never saving the outcome. It reports whether it dropped
// anything.
func (d *pendingWrite) shrink() bool {
	n := &d.change.Next
	switch {
	case d.undo != nil, n.Acknowledged(): // an inbox event's request is its only copy
		return false
	case n.Request != nil:
		n.Request = nil
	case n.ResponseBody != nil:
		n.ResponseBody = nil
		n.ResponseHeader = stubbed(n.ResponseHeader)
		n.Reason = ReasonOversized
	default:
		return false
	}
	return true
}

// renewal returns the change that renews the claim while its outcome is pending. It returns
// false if no renewal is due or the claim was taken over.
func (d *pendingWrite) renewal() (Change, bool) {
	if d.undo != nil || d.fenced || d.held == nil || d.lease == 0 || time.Since(d.renewed) < d.lease/3 {
		return Change{}, false
	}
	next := *d.held
	next.Version, next.State, next.Reason = NewVersion(), StateRunning, ""
	next.Lease, next.RunsUntil, next.Retain = d.lease, d.appLeft(), 0
	return Change{Expect: d.change.Expect, Next: next}, true
}
