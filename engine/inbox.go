package engine

import (
	"context"
	"crypto/rand"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/inbox"
)

// Enqueue stores the delivery in the inbox, and does not wait for the app. It acts like
// [Engine.Deliver] instead if a batch is too large to store, or if an operator is emptying the
// inbox and the route does not have "order: arrival".
func (e *Engine) Enqueue(ctx context.Context, req *Request) Result {
	j := e.newJob(req)
	r := req.Route
	// An operator can drain the inbox, which stops it from storing new events. Ignore the
	// drain if the route's settings have since changed so that it could lose events.
	draining := !r.DrainLoses() && e.inbox.Draining(r.Scope)
	bypass := draining && r.Inbox.Order != config.OrderArrival

	if !r.UsesKeys() {
		if bypass {
			return j.complete(j.runNotification(ctx))
		}
		j.Values.Keys = []string{rand.Text()} // a notification is never a duplicate
	}
	claim := j.prepareClaim()
	var decision lock.Decision
	switch {
	case claim.TooLargeToCopy():
		decision = j.beginLargeBatch(ctx, claim, draining)
	case bypass:
		decision = j.begin(ctx, claim, draining)
	default:
		decision = j.store(ctx, claim, draining)
	}
	return j.complete(j.carryOut(ctx, &decision))
}

// beginLargeBatch lets a batch that is too large for the inbox go directly to the app. Rejecting
// it would not help, because its retries are just as large.
//
// While the inbox is paused, nothing may reach the app. The batch is then rejected, and its events
// are recorded as failed, so that an operator can retry them if the sender does not.
func (j *job) beginLargeBatch(ctx context.Context, req *lock.Request, draining bool) lock.Decision {
	d := j.begin(ctx, req, draining)
	if d.Verdict != lock.Run || !j.engine.inbox.Paused(j.Route.Scope) {
		return d
	}
	d.Attempt.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
	return lock.Decision{Verdict: lock.Busy, RetryAfter: retryWhenFull}
}

// outOfOrderHeader tells the app that "order: arrival" was not upheld for this event.
const outOfOrderHeader = "Oncegate-Out-Of-Order"

// DeliverDue is like [Engine.Deliver] for a stored event that an inbox worker has found due. If the
// event is a broker message that had no usable key, DeliverDue does not send it, but stores it
// again under the key that the key rule yields now.
func (e *Engine) DeliverDue(ctx context.Context, req *Request, event *inbox.DueEvent) Result {
	j := e.newJob(req)
	j.fromInbox = true
	j.Report.FromInbox = true
	if req.Route.IsPlaceholder(event.Record.Text) {
		return j.complete(j.rekey(ctx, event))
	}
	return j.complete(j.runDue(ctx, event))
}

// runDue claims the inbox event and delivers it.
func (j *job) runDue(ctx context.Context, event *inbox.DueEvent) Result {
	j.outOfOrder = event.OutOfOrder
	claim := j.prepareClaim()
	decision := j.beginDue(ctx, claim, event)
	return j.carryOut(ctx, &decision)
}

// beginDue claims the inbox event. It does not wait for another attempt, because the worker has
// other events to deliver.
func (j *job) beginDue(ctx context.Context, req *lock.Request, event *inbox.DueEvent) lock.Decision {
	req.Due = &event.Record
	req.Policy = &j.Route.WorkerPolicy.Claims
	req.Wait = 0
	d := j.engine.gate.Begin(ctx, req)
	d.Response = j.Route.Inbox.Response
	return d
}

// retryWhenFull is the Retry-After for a sender that finds the inbox full.
const retryWhenFull = time.Minute

// store puts the delivery in the inbox. If the inbox is full, or an operator is emptying it
// (draining), only duplicates of stored or done events are accepted.
func (j *job) store(ctx context.Context, req *lock.Request, draining bool) lock.Decision {
	if req.NoStore {
		// The route no longer stores requests, but an inbox event cannot do without one.
		req = new(*req)
		req.NoStore = false
	}
	o := inbox.AcceptOptions{Queue: j.queue(), Full: draining || j.engine.inbox.Full(j.Route.Scope), Delay: j.Route.Inbox.Delay}
	o.Unverified = func(stored []byte) bool { return j.engine.Table().Unverified(j.Route.Scope, stored) }
	d := j.engine.inbox.Accept(ctx, req, o)
	if d.Stored > 0 && d.Record.Schedule.Queue != o.Queue {
		j.engine.log.Warn("inbox event may run out of order, because its object's queue is full or slow",
			"route", j.Route.Name, "digest", d.Record.Digest.String())
	}
	d.Response = j.Route.Inbox.Response
	if o.Full && d.Verdict == lock.Unavailable {
		d.RetryAfter = retryWhenFull
	}
	return d
}

// queue returns the queue of the delivery's first object, or zero if the delivery needs no order.
func (j *job) queue() lock.Queue {
	order := j.Route.Inbox.Order
	if order == config.OrderNone || j.ObjectSet == nil || len(j.ObjectSet.Objects) == 0 {
		return lock.Queue{}
	}
	first := j.ObjectSet.Objects[0]
	q := lock.Queue{Object: first.Kind.Name + ":" + first.Key}
	if order == config.OrderFirstAttempts {
		q.Route = j.Route.Name
	}
	return q
}
