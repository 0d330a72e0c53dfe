package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"oncegate/delivery"
	"oncegate/internal/deadline"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/telemetry"
	"oncegate/telemetry/outcome"
	"oncegate/transport/clientip"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
)

// A reply is what came of forwarding a delivery: an error, or the app's answer.
type reply struct {
	err  error // no complete answer came, or none was asked for
	sent bool  // false is certain: the app has seen nothing

	status   int
	success  bool // the status says that the effect exists
	doubtful bool // the status leaves the outcome unknown
	header   http.Header
	body     []byte
	rest     io.ReadCloser // what the body goes on with, where it is too large to keep

	settled lock.SettleResult // of its attempt, if it had one
}

// close ends an exchange whose answer was not read to its end.
func (r *reply) close() {
	if r.rest != nil {
		_ = r.rest.Close() // which cuts the connection, and can't fail
	}
}

func (r *reply) succeeded() bool {
	return r.err == nil && r.success && !r.doubtful
}

// attempt forwards a claimed delivery, settles how that ended, and returns what its
// sender, whose context this is, is answered.
func (f *forwarding) attempt(ctx context.Context, a *lock.Attempt, ask *lock.Request) response {
	if res := f.awaitOrder(ctx, a, ask); res != nil {
		return res
	}
	if f.appSlot != nil && !f.appSlot.Acquire(ctx) {
		a.Settle(lock.Ending{State: lock.StateReleased, Reason: lock.ReasonWaiting})
		return noSlot
	}
	exchange, end := untilLost(detached(ctx, f.route.claimed), a)
	rep := f.perform(exchange, a)
	if rep.err == nil && (rep.settled != lock.SettleFenced || rep.succeeded()) {
		result := outcome.Failed
		if rep.succeeded() {
			result = outcome.Fresh
		}
		return &relay{rep, result, end}
	}
	rep.close()
	end()
	if rep.err != nil && !rep.sent && a.Lost().Err() != nil {
		rep.err = fmt.Errorf("%w: the lease was over before the first byte: %w", problem.ErrStore, rep.err)
	}
	if rep.settled == lock.SettleFenced && !rep.succeeded() {
		return f.follow(ctx, ask)
	}
	return refuse(rep.err)
}

// detached returns the context of an exchange with the app that the sender's leaving doesn't end.
func detached(sender context.Context, until *deadline.Shared) context.Context {
	return telemetry.WithSpanOf(until.Context(), sender)
}

// untilLost has an exchange end with its attempt's lease too, where the app ends with its
// connection. End is called when the exchange is over.
func untilLost(ctx context.Context, a *lock.Attempt) (_ context.Context, end func()) {
	if a.Lost().Done() == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(a.Lost(), cancel)
	return ctx, func() { stop(); cancel() }
}

// perform forwards the delivery once, and settles the attempt.
func (f *forwarding) perform(ctx context.Context, a *lock.Attempt) (rep reply) {
	// This is what a panic leaves: an attempt that has begun is settled whatever
	// happens, or it would be renewed for ever.
	ending := lock.Ending{State: lock.StateUnknown, Reason: lock.ReasonBroken}
	defer func() {
		start := time.Now()
		rep.settled = a.Settle(ending)
		f.out.Settle = time.Since(start)
		if f.due != nil && f.out.State != "" && rep.settled == lock.SettleStands {
			f.out.State = a.State().String()
		}
	}()
	d, header := f.portion(a)
	if f.due != nil && f.due.OutOfOrder {
		header.Set(outOfOrderLine, "true")
	}
	if f.judgement.older {
		header.Set(olderLine, "true")
	}
	rep = f.send(ctx, d, header, a.Number(), func() error { return problem.GateError(a.Start()) })
	if f.appSlot != nil && rep.succeeded() && rep.rest == nil {
		f.appSlot.Release()
	}
	ending = f.route.ending(&rep, a.Context().Err() != nil)
	if ending.State != lock.StateDone {
		f.out.State = ending.State.String()
		f.route.schedule(&ending, &rep)
	}
	return rep
}

// send forwards the delivery to the app, once, and reads the answer, as far as
// it can be kept.
func (f *forwarding) send(ctx context.Context, d *delivery.Delivery, header http.Header, attempt int, before func() error) (rep reply) {
	clientip.Report(header, f.route.proxies.Trusted, d.Peer, d.Host, f.route.hop)
	ctx, span := f.h.tel.StartClient(ctx, f.route.Name, d.Method, attempt)
	span.Inject(header)
	start := time.Now()
	defer func() {
		f.out.Upstream = time.Since(start)
		span.End(ctx, rep.status, problem.ClassOf(rep.err))
	}()
	if f.judgement.voucher == byNobody {
		return reply{err: errUnvouched}
	}
	if f.route.queue != nil {
		if err := f.route.completeMessage(header, d); err != nil {
			return reply{err: err}
		}
	}
	refused := false // by before, so that nothing was sent
	remote, https := f.route.proxies.AsSent(d.Peer, d.Header)
	answer, err := f.route.app.Forward(ctx, &forward.Request{
		Method: d.Method, Target: d.Target, Host: d.Host, Remote: remote, HTTPS: https, Header: header, Body: d.Body,
		BeforeFirstByte: func() error {
			if before == nil {
				return nil
			}
			err := before()
			refused = err != nil
			return err
		},
	})
	if err == nil {
		rep.status, rep.header = answer.Status, answer.Header
		rep.success, rep.doubtful = f.route.Succeeds(rep.status), f.route.UnknownStatuses.Has(rep.status)
		f.out.AppStatus = rep.status
		rep.body, rep.rest, err = upTo(answer, f.route.answerRoom(f.slot, answer.Length))
	}
	rep.err = err
	if rep.status != 0 {
		f.out.AppAnswer, f.out.AppSize = f.route.evident(f.delivery, &rep), len(rep.body)
	}
	app, failed := errors.AsType[*forward.Error](err)
	rep.sent = !refused && (!failed || app.Sent())
	return rep
}

// errUnvouched is a programming error's.
var errUnvouched = errors.New("a delivery that nobody vouches for was about to be forwarded")

// leastAnswer is what of an answer is kept, room or not: most are smaller.
const leastAnswer = 8 << 10

// answerRoom counts an answer among what is in flight, and returns how much of it may
// be kept: the app has run, so that an answer for which there is no room is like
// one that is too large.
func (r *route) answerRoom(s *inflight.Slot, length int64) int64 {
	room := r.MaxAnswer
	if length >= 0 {
		room = min(room, length)
	}
	if room > leastAnswer && s.Grow(room) == nil {
		return r.MaxAnswer
	}
	s.Hold(min(room, leastAnswer))
	return min(r.MaxAnswer, leastAnswer)
}

// upTo reads a body to its end, or to the limit; then rest goes on with it.
func upTo(answer *forward.Answer, limit int64) (read []byte, rest io.ReadCloser, err error) {
	body := answer.Body
	read, err = forward.ReadAll(io.LimitReader(body, limit+1), min(answer.Length, limit+1))
	if err == nil && int64(len(read)) > limit {
		return read, body, nil
	}
	if cerr := body.Close(); err == nil {
		err = cerr
	}
	return read, nil, err
}

// ending says what an attempt's end means for its claims.
func (r *route) ending(rep *reply, cut bool) lock.Ending {
	switch {
	case !rep.sent:
		return lock.Ending{State: lock.StateReleased, Reason: lock.ReasonUnsent}
	case rep.err != nil:
		return lock.Ending{State: lock.StateUnknown, Reason: whyUnknown(rep.err, cut)}
	case rep.succeeded() && rep.rest != nil:
		return lock.Ending{State: lock.StateDone, Reason: lock.ReasonOversized, Answer: keep(rep.status, rep.header, nil, true, r.ReplayHeaders)}
	case rep.succeeded():
		return lock.Ending{State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: keep(rep.status, rep.header, rep.body, false, r.ReplayHeaders)}
	case rep.doubtful:
		return lock.Ending{State: lock.StateUnknown, Reason: problem.ReasonOf(rep.status), Answered: !problem.FromGateway(rep.status)}
	}
	return lock.Ending{State: lock.StateReleased, Reason: lock.ReasonAnswered, TurnedAway: r.Public && problem.TurnsAway(rep.status)}
}

func whyUnknown(err error, cut bool) string {
	var app *forward.Error
	switch {
	case cut:
		return lock.ReasonShutdown
	case errors.As(err, &app) && app.Kind == forward.Timeout:
		return lock.ReasonTimeout
	case errors.As(err, &app) && app.Kind == forward.Upgraded:
		return lock.ReasonUpgraded
	}
	return lock.ReasonBroken
}

// unclaimed forwards a delivery that was read whole, once and without a claim.
// It goes on when the sender leaves, as an attempt does.
func (f *forwarding) unclaimed(ctx context.Context, result outcome.Result) response {
	rep := f.send(detached(ctx, f.route.unclaimed), f.delivery, forward.EndToEnd(f.delivery.Header), 0, nil)
	if rep.err != nil {
		refused := refuse(rep.err)
		refused.final = true
		return refused
	}
	return &relay{reply: rep, result: result}
}
