package proxy

import (
	"context"
	"net/http"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// fullRetry is what a sender is told that finds the inbox full.
const fullRetry = time.Minute

// begin asks the Gate for an attempt, or has it store the delivery: on an inbox, and wherever
// one of its events is in the inbox already.
func (f *forwarding) begin(ctx context.Context, ask *lock.Request) lock.Decision {
	if f.due != nil {
		return beginDue(ctx, f.h.gate, f.route, f.due, ask)
	}
	settings := &f.route.Inbox
	draining := f.draining()
	// A batch that is too large to store would be at each try, so its sender waits for the app.
	large := tooLargeToKeep(f.delivery, len(ask.Items))
	if !f.toInbox || large || draining && f.mayBypassInbox() {
		if large && f.toInbox && f.h.inbox.Paused(f.route.Scope) {
			ask.Follow, ask.Wait = true, 0 // only a duplicate is answered
		}
		if d := f.h.gate.Begin(ctx, ask); d.Verdict != lock.Accepted {
			return d
		} else if large {
			return lock.Decision{Verdict: lock.Busy, Record: d.Record, RetryAfter: fullRetry}
		}
	}
	if ask.Unkept { // by a route that was an inbox, where the request is the event
		ask = new(*ask)
		ask.Unkept = false
	}
	o := lock.AcceptOptions{Full: draining || f.h.inbox.Full(f.route.Scope)}
	if v := f.judgement.order; v != nil {
		o.Delay = v.Delay
		if settings.Arrival && len(v.Objects) > 0 {
			o.Object = v.Objects[0].Kind.Name + ":" + v.Objects[0].Key
		}
	}
	d := f.h.gate.Accept(ctx, ask, o)
	f.h.inbox.Stored(&d)
	d.Answer = settings.Accept
	if o.Full && d.Verdict == lock.Unavailable {
		d.RetryAfter = fullRetry
	}
	return d
}

// draining reports whether a delivery to an inbox is not to be stored. A drain that could lose
// it is refused when it is asked for, but may be older than the route's settings: it is ignored.
func (f *forwarding) draining() bool {
	return f.toInbox && !f.route.DrainLoses() && f.h.inbox.Draining(f.route.Scope)
}

// mayBypassInbox reports whether a delivery to an inbox can be sent while its sender waits.
func (f *forwarding) mayBypassInbox() bool {
	r, v := f.route, f.judgement.order
	return !r.Inbox.Arrival && (v == nil || v.Delay <= r.Wait)
}

// An acknowledgement says that a delivery's events are stored, and not that they are done.
type acknowledgement struct {
	answer    *lock.Answer
	duplicate bool // they all have come before
}

func (a *acknowledgement) note(out *outcome.Outcome, _ *route) {
	out.Result, out.Status, out.Duplicate = outcome.Accepted, a.answer.Status, a.duplicate
}

func (a *acknowledgement) write(w http.ResponseWriter, _ string, _ *route) error {
	writeStored(w, a.answer, outcome.Accepted, a.duplicate)
	return nil
}

func (*acknowledgement) close() {}
