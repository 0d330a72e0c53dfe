package proxy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/queue/inbox"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
	"oncegate/transport/routing"
)

// outOfOrderLine tells the app of an event that order: arrival does not hold for.
const outOfOrderLine = "Oncegate-Out-Of-Order"

// maxRetryAfter bounds the pause that the app can ask for.
const maxRetryAfter = time.Hour

// errNeverFits: nothing that others give back would make room, so waiting is of no use.
var errNeverFits = fmt.Errorf("%w: to read it takes more than max_in_flight_bytes", forward.ErrTooLarge)

// growOf returns the Grow of a message or a stored request, which has no sender to give up on it.
func (t *table) growOf(s *inflight.Slot) func(int64) error {
	return func(n int64) error {
		if s.Held()+n > t.config.MaxInFlightBytes {
			return errNeverFits
		}
		return s.Grow(n)
	}
}

// fitsLater reports whether an error is for want of room that others hold.
func fitsLater(err error) bool {
	return errors.Is(err, keyextract.ErrNoRoom) && !errors.Is(err, errNeverFits)
}

// addScope has the inbox's workers deliver what is stored in a route's scope. Of routes that
// share one the first says how.
func (h *Handler) addScope(t *table, r *route) {
	s := t.scopes[r.Scope]
	if s == nil {
		w := &worker{h, t, r}
		s = &inbox.Scope{Inbox: r.Inbox, Deliver: w.deliver}
		t.scopes[r.Scope] = s
	}
	policy := *r.policy
	policy.Schedule, policy.RefuseMismatch = &s.Schedule, false
	r.workerPolicy = &policy
	if s.Policy == nil {
		s.Policy = &policy
	}
	s.On = s.On || r.Inbox.On
}

// A worker delivers what is stored in one scope, by one table.
type worker struct {
	h     *Handler
	table *table
	first *route // of the scope
}

// deliver takes a stored request the request flow, from the claim on, as a rerun does.
func (w *worker) deliver(ctx context.Context, e *lock.DueEvent) inbox.Result {
	d, err := storedrequest.Parse(e.Request)
	if err != nil {
		return inbox.Result{Kind: inbox.Undeliverable, Err: err}
	}
	if int64(len(d.Body)) > w.table.config.MaxInFlightBytes {
		return inbox.Result{Kind: inbox.Undeliverable, Err: errNeverFits}
	}
	s := new(inflight.Slot)
	if !w.h.workers.Admit(s, int64(len(d.Body))) {
		return inbox.Result{Kind: inbox.Blocked}
	}
	defer s.Leave()
	d.Grow = w.table.growOf(s)
	r, err := w.table.routeOfStored(d, w.first)
	if err != nil {
		return inbox.Result{Kind: inbox.Undeliverable, Err: err}
	}
	j, err := r.judgeStored(d, &e.Record)
	if err == nil {
		err = storedrequest.SignAnew(r.Verifier, d) // last, for a rule may read the time of signing
	}
	if fitsLater(err) {
		return inbox.Result{Kind: inbox.Blocked}
	} else if err != nil {
		return inbox.Result{Kind: inbox.Undeliverable, Err: err}
	}
	if result, refused := w.rekey(ctx, r, d, &j, e); refused {
		return result
	}
	out := outcome.Outcome{Route: r.Name, Provider: r.Provider, Scope: r.Scope, At: d.Arrived, FromInbox: true}
	f := &forwarding{h: w.h, route: r, delivery: d, judgement: j, slot: s, out: &out, due: e}
	res := f.claim(ctx)
	discard(res, r, d, &out)
	result := resultOf(&out, res)
	if out.Settle > 0 { // else no attempt has begun, and there is nothing to tell
		out.Duplicate, out.Differs, out.Mismatch, out.Age = false, false, false, 0
		w.h.tel.Record(context.WithoutCancel(ctx), &out)
	}
	return result
}

// routeOfStored returns the route of its scope that a stored request came by. Where the path
// was renamed since, that is the scope's first, and the request is given its path. One that the
// route would not take even so is not sent: another page's 200 would make it done.
func (t *table) routeOfStored(d *delivery.Delivery, first *route) (*route, error) {
	if first.queue != nil {
		return t.queueOf(first.Scope, d), nil
	}
	targets := []string{d.Target}
	for name, values := range d.Header {
		targets = append(targets, targetsIn(name, values, d.Target)...)
	}
	for _, target := range targets {
		if r, ok := t.routes.Find(routing.Request{Method: d.Method, Target: target, Header: d.Header}); ok && r.Scope == first.Scope {
			return r, nil
		}
	}
	req := routing.Request{Method: d.Method, Target: d.Target, Header: d.Header}
	if path, _, _ := strings.Cut(d.Target, "?"); !first.Pattern.Prefix {
		req.Target = first.Pattern.Path + d.Target[len(path):]
	}
	var own routing.Table[*route] // alone, for another scope's route may cover a part of its paths now
	own.Add(first.Pattern, first)
	if _, ok := own.Find(req); !ok {
		return nil, fmt.Errorf("%w: the path_prefix or match of route %s no longer fits it; keep the old one on a route of the same scope until the inbox is drained", storedrequest.ErrUnsendable, first.Name)
	}
	d.Target = req.Target
	return first, nil
}

// judgeStored returns what is known of a stored request. Its event is the
// record's, whatever the key rule has become; but a batch's others can only be read.
func (r *route) judgeStored(d *delivery.Delivery, stored *lock.Record) (j judgement, err error) {
	j = judgement{voucher: bySignature, doc: keyextract.Parse(d), values: keyextract.Values{Keys: []string{stored.Text}, Tags: stored.Tags}}
	if d.Batch && !r.Batches { // each of its events would send all of it
		return j, fmt.Errorf("%w: it is a batch, and route %s has no each any more; put that back until the inbox is drained", storedrequest.ErrUnsendable, r.Name)
	}
	if j.order, err = r.Ordering.Read(j.doc); err != nil || !r.Batches || r.Rules == nil {
		return j, err
	}
	if j.values, err = r.Rules.Extract(j.doc); err == nil && !slices.Contains(j.values.Keys, stored.Text) {
		err = fmt.Errorf("%w: by the route's key rule, as it is now, its batch holds other events", storedrequest.ErrUnsendable)
	}
	return j, err
}

// beginDue asks as a worker, who has other events to go on with, and waits for no attempt.
func beginDue(ctx context.Context, gate *lock.Gate, r *route, e *lock.DueEvent, ask *lock.Request) lock.Decision {
	ask.Due, ask.Policy, ask.Wait = e, r.workerPolicy, 0
	d := gate.Begin(ctx, ask)
	d.Answer = r.Inbox.Accept
	return d
}

// schedule says in an ending what the app's answer means for the event's next try.
func (r *route) schedule(e *lock.Ending, rep *reply) {
	app, failed := errors.AsType[*forward.Error](rep.err)
	e.GiveUp = r.Inbox.GiveUpOn.Has(rep.status) && rep.err == nil || failed && app.Kind == forward.Invalid
	e.RetryAfter = min(retryAfterOf(rep.header), maxRetryAfter)
}

// retryAfterOf returns the pause that an answer asks for, if any.
func retryAfterOf(h http.Header) time.Duration {
	after := h.Get("Retry-After") // RFC 9110, 10.2.3
	if after == "" {
		return 0 // as below, without an error made for each of four formats
	}
	if seconds, err := strconv.ParseUint(after, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(after); err == nil {
		return time.Until(at)
	}
	return 0
}

// resultOf says what a delivery's outcome means to its worker.
func resultOf(out *outcome.Outcome, res response) inbox.Result {
	result := inbox.Result{Kind: inbox.Blocked, Unknown: out.State == lock.StateUnknown.String(), Dead: out.State == lock.StateDead.String()}
	switch out.Result {
	case outcome.Fresh:
		result.Kind = inbox.Delivered
	case outcome.Unreached, outcome.Unknown:
		result.Kind = inbox.Down
	case outcome.Failed, outcome.Malformed:
		result.Kind = inbox.Refused
		if problem.BlamesApp(out.AppStatus) {
			result.Kind = inbox.Down
		}
	case outcome.Superseded: // which says nothing of the app
		result.Kind = inbox.Skipped
	case outcome.Accepted, outcome.Replay, outcome.Waited:
		result.Kind = inbox.Taken
	}
	if out.Result == outcome.Held && result.Dead { // as older
		result.Kind = inbox.Skipped
	}
	if refused, ok := res.(*refusal); ok {
		result.RetryAfter = refused.retryAfter
	}
	return result
}

// rekey takes a refused message that an operator has reopened as a dead letter that is put back:
// it moves to the claim that the key rule names now, or is dead again. It reports false for
// any other due event.
func (w *worker) rekey(ctx context.Context, r *route, m *delivery.Delivery, j *judgement, e *lock.DueEvent) (inbox.Result, bool) {
	key := e.Record.Text
	if r.queue == nil || !strings.HasPrefix(key, refusedPrefix) {
		return inbox.Result{}, false
	}
	values, err := r.Rules.Extract(j.doc)
	switch {
	case fitsLater(err):
		return inbox.Result{Kind: inbox.Blocked}, true
	case err == nil && values.Keys[0] == key: // its publisher has called it so
		return inbox.Result{}, false
	}
	d := beginDue(ctx, w.h.gate, r, e, r.claimRequest(m, j.values))
	if d.Verdict != lock.Run {
		return inbox.Result{Kind: inbox.Blocked, RetryAfter: d.RetryAfter}, true
	}
	var ending lock.Ending
	if err == nil {
		// Dead after this: the placeholder is unknown, and a further try finds the event stored.
		ending, err = w.storeUnder(ctx, r, r.claimRequest(m, values))
	}
	if err != nil {
		ending = lock.Ending{State: lock.StateReleased, Reason: lock.ReasonUnreadable, GiveUp: true}
		w.h.log.Error("a reopened message is refused again, and dead; mend the queue's key, or discard it", "queue", r.Name, "digest", e.Record.Digest.String(), "error", err.Error())
	}
	d.Attempt.Settle(ending)
	return inbox.Result{Kind: inbox.Skipped}, true
}

// storeUnder parks a message under its own key, and returns the ending of its placeholder. An
// error says that the key is another payload's.
func (w *worker) storeUnder(ctx context.Context, r *route, ask *lock.Request) (lock.Ending, error) {
	ask.Wait = 0
	d := w.h.gate.Accept(ctx, ask, lock.AcceptOptions{})
	w.h.inbox.Stored(&d)
	switch d.Verdict {
	case lock.Accepted, lock.Replay:
		return *r.doneUnsent(lock.ReasonMerged), nil
	case lock.Mismatch:
		return lock.Ending{}, problem.DecisionError(&d, ask)
	}
	return lock.Ending{State: lock.StateReleased, Reason: lock.ReasonUnsent}, nil
}
