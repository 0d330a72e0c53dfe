package proxy

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"path"
	"time"

	"oncegate/config/order"
	"oncegate/delivery"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/telemetry"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
)

// admitNotification answers a delivery on a route that says run: latest, or returns nil where
// it goes on as an event, into the inbox.
func (f *forwarding) admitNotification(ctx context.Context) response {
	switch draining := f.draining(); {
	case !f.toInbox, draining && f.mayBypassInbox():
		return f.runLatest(ctx)
	case draining, f.h.inbox.Full(f.route.Scope): // before anything is written
		return &refusal{err: lock.ErrFull, retryAfter: fullRetry}
	}
	key, err := announceNotification(f.h.gate, f.route, f.delivery, f.judgement.order)
	if err != nil {
		return refuse(problem.GateError(err))
	}
	f.judgement.values.Keys = []string{key}
	return nil
}

// runLatest stands in the place of claim and attempt.
func (f *forwarding) runLatest(ctx context.Context) response {
	countObjects(f.h.tel, f.route, f.judgement.order)
	v := f.judgement.order
	f.out.Tags = f.judgement.values.Tags
	delay := v.Delay - time.Since(f.delivery.Arrived)
	if len(v.Objects) == 0 {
		select {
		case <-time.After(delay):
			return f.unclaimed(ctx, outcome.Unclaimed)
		case <-f.h.shutdown.Done():
			return refuse(problem.ErrStopping)
		}
	}
	n := f.route.notification(v, f.route.series(f.delivery, v))
	n.Delay = delay
	var own response
	answer, err := f.h.gate.RunLatest(n, func(start func() error) (ending lock.Ending) {
		own, ending = f.notify(ctx, start)
		return ending
	})
	switch {
	case own != nil:
		return own
	case err != nil:
		return refuse(problem.GateError(err))
	}
	f.h.tel.Ordered(f.route.Name, telemetry.OrderMerged)
	f.out.Waited = time.Since(f.delivery.Arrived)
	if f.route.Succeeds(answer.Status) {
		return &replay{result: outcome.Waited, answer: answer}
	}
	return &replay{result: outcome.Failed, answer: answer}
}

// series names the notifications of its object that the delivery may stand for: those that
// tell the app the same. That their object is the same is not enough: an order has several
// payments, and where nothing is signed a stranger's request must not take a true one's place.
func (r *route) series(d *delivery.Delivery, v *order.Values) string {
	series := fmt.Sprintf("%s %q %q %q", d.Method, d.Host, d.Target, v.Type)
	if !r.Ordering.State {
		series += fmt.Sprintf(" %x", sha256.Sum256(d.Body))
	}
	if r.Verifier == nil {
		h := forward.EndToEnd(d.Header)
		series += fmt.Sprintf(" %s %q %q %t", d.Remote, h["Content-Type"], h["Content-Encoding"], overrides(h))
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(series)))
}

func (r *route) notification(v *order.Values, series string) *lock.Notification {
	return &lock.Notification{Series: r.seriesKey(v, series), Scope: r.Scope, Turns: v.Turns(), Policy: r.policy}
}

// notify sends a notification. It returns what its own sender is answered, and an ending with
// the answer for those that it stands for.
func (f *forwarding) notify(ctx context.Context, start func() error) (response, lock.Ending) {
	ctx = detached(ctx, f.route.unclaimed)
	rep := f.send(ctx, f.delivery, forward.EndToEnd(f.delivery.Header), 0, func() error { return problem.GateError(start()) })
	ending := f.route.ending(&rep, f.h.shutdown.Err() != nil)
	if rep.err != nil {
		row := problem.Of(rep.err)
		ending.Answer = &lock.Answer{Status: row.StatusOn(f.route.Route), Stub: true}
		return refuse(rep.err), ending
	}
	// An error page may be full of secrets, and each arrival writes the answer anew.
	if !rep.succeeded() || len(rep.body) > leastAnswer {
		ending.Answer = keep(rep.status, rep.header, nil, true, f.route.ReplayHeaders)
	}
	if rep.succeeded() {
		return &relay{reply: rep, result: outcome.Fresh}, ending
	}
	return &relay{reply: rep, result: outcome.Failed}, ending
}

// announceNotification returns an event key of its own for a notification that is to be stored:
// object/series/random. A worker could not read its series from a request that is signed anew.
func announceNotification(gate *lock.Gate, r *route, d *delivery.Delivery, v *order.Values) (key string, err error) {
	if len(v.Objects) == 0 {
		return rand.Text(), nil
	}
	series := r.series(d, v)
	key = v.Objects[0].Key + "/" + series + "/" + rand.Text()
	return key, gate.Announce(r.notification(v, series), lock.KeyOf(r.namespace, r.Scope, key))
}

// merged returns the ending of a stored notification that a later one stands for; else nil.
func (f *forwarding) merged(a *lock.Attempt) (*lock.Ending, error) {
	series := path.Base(path.Dir(f.judgement.values.Keys[0]))
	if superseded, err := a.Superseded(f.route.seriesKey(f.judgement.order, series)); err != nil || !superseded {
		return nil, err
	}
	f.h.tel.Ordered(f.route.Name, telemetry.OrderMerged)
	return f.route.doneUnsent(lock.ReasonMerged), nil
}
