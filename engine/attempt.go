package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"oncegate/engine/problem"
	"oncegate/lock"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
)

var errThrottled = fmt.Errorf("%w at the app", inflight.ErrOverload)

// run carries out an attempt. The attempt is always settled when run returns.
func (j *job) run(ctx context.Context, a *lock.Attempt) Result {
	if result, ok := j.awaitOrder(ctx, a); !ok {
		return result
	}
	if !j.Throttle.Acquire(ctx) {
		a.Settle(lock.Ending{State: lock.StateReleased, Reason: lock.ReasonWaiting})
		return rejectFinal(errThrottled)
	}

	exchangeCtx, cancel := untilLeaseLost(detach(ctx, j.Route.claimed), a)
	rep, settled := j.forwardAndSettle(exchangeCtx, a)
	rep.Settled, rep.cancel = settled == lock.SettleStands, cancel

	switch {
	case settled == lock.SettleFenced && !rep.succeeded():
		rep.close()
		return j.follow(ctx)
	case rep.err == nil:
		return rep.result()
	}
	rep.close()
	if !rep.sent && a.Lost().Err() != nil {
		return Reject(fmt.Errorf("%w: the lease was over before the first byte: %w", problem.ErrStore, rep.err))
	}
	return Reject(rep.err)
}

// untilLeaseLost returns a context that also ends when the attempt loses its lease. This
// applies only to apps that stop working when their connection closes.
func untilLeaseLost(ctx context.Context, a *lock.Attempt) (context.Context, func()) {
	if a.Lost().Done() == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(a.Lost(), cancel)
	return ctx, func() { stop(); cancel() }
}

// forwardAndSettle sends the delivery once and writes the outcome to the claim.
func (j *job) forwardAndSettle(ctx context.Context, a *lock.Attempt) (rep reply, settled lock.SettleResult) {
	// Settle even after a panic. Otherwise the lease would be renewed forever.
	ending := lock.Ending{State: lock.StateUnknown, Reason: lock.ReasonBroken}
	defer func() { settled = j.settle(a, ending) }()

	d, header := j.outgoing(a)
	for _, name := range j.flags {
		header.Set(name, "true")
	}
	rep = j.send(ctx, d, header, a.Number(), func() error { return problem.GateError(a.Start()) })
	if rep.succeeded() && rep.Rest == nil {
		j.Throttle.Release()
	}
	ending = j.Route.ending(&rep, a.Context().Err() != nil)
	if ending.State != lock.StateDone {
		j.Route.scheduleRetry(&ending, &rep)
	}
	return rep, settled
}

func (j *job) settle(a *lock.Attempt, ending lock.Ending) lock.SettleResult {
	start := time.Now()
	settled := a.Settle(ending)
	j.Report.Settle = time.Since(start)
	if ending.State != lock.StateDone {
		j.Report.State = ending.State
		if settled == lock.SettleStands {
			j.Report.State = j.stateAfter(a, ending)
		}
	}
	return settled
}

// ending maps the end of an exchange to the new state of its claims.
func (r *Route) ending(rep *reply, shuttingDown bool) lock.Ending {
	switch {
	case !rep.sent:
		return lock.Ending{State: lock.StateReleased, Reason: lock.ReasonUnsent}
	case rep.err != nil:
		return lock.Ending{State: lock.StateUnknown, Reason: unknownReason(rep.err, shuttingDown)}
	case rep.succeeded() && rep.Rest != nil:
		return lock.Ending{State: lock.StateDone, Reason: lock.ReasonOversized, Answer: rep.ForReplay(r.ReplayHeaders)}
	case rep.succeeded():
		return lock.Ending{State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: rep.ForReplay(r.ReplayHeaders)}
	case rep.unknownStatus:
		return lock.Ending{State: lock.StateUnknown, Reason: problem.ReasonOf(rep.Status), Answered: !problem.FromGateway(rep.Status)}
	}
	return lock.Ending{State: lock.StateReleased, Reason: lock.ReasonAnswered, TurnedAway: r.Public && problem.DeniesAccess(rep.Status)}
}

func unknownReason(err error, shuttingDown bool) string {
	var app *forward.Error
	switch {
	case shuttingDown:
		return lock.ReasonShutdown
	case errors.As(err, &app) && app.Kind == forward.Timeout:
		return lock.ReasonTimeout
	case errors.As(err, &app) && app.Kind == forward.Upgraded:
		return lock.ReasonUpgraded
	}
	return lock.ReasonBroken
}

// maxRetryAfter limits the delay that the app can ask for.
const maxRetryAfter = time.Hour

// scheduleRetry sets whether and when the inbox tries the event again.
func (r *Route) scheduleRetry(e *lock.Ending, rep *reply) {
	app, failed := errors.AsType[*forward.Error](rep.err)
	e.GiveUp = r.Inbox.GiveUpOn.Has(rep.Status) && rep.err == nil || failed && app.Kind == forward.Invalid
	e.RetryAfter = min(rep.RetryAfter(), maxRetryAfter)
}
