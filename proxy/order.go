package proxy

import (
	"context"
	"errors"
	"time"

	"oncegate/config"
	"oncegate/config/order"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/telemetry"
	"oncegate/telemetry/outcome"
)

// olderLine tells the app that a newer event of the same object has taken effect.
const olderLine = "Oncegate-Older"

// awaitOrder holds an attempt back until it may be sent, and returns nil then. Else it
// settles the attempt, of which nothing was sent, and returns what its sender is answered.
func (f *forwarding) awaitOrder(ctx context.Context, a *lock.Attempt, ask *lock.Request) response {
	if f.judgement.order == nil {
		return nil
	}
	countObjects(f.h.tel, f.route, f.judgement.order)
	began := time.Now()
	ending, err := f.outdated(a)
	f.out.Waited += time.Since(began)
	if ending == nil && err == nil {
		return nil
	}
	if ending == nil {
		ending = &lock.Ending{State: lock.StateReleased, Reason: lock.ReasonWaiting}
	}
	began = time.Now()
	settled := a.Settle(*ending)
	f.out.Attempt = 0
	if ending.Reason != lock.ReasonWaiting { // else it is as if none had begun
		f.out.Attempt, f.out.Settle = a.Number(), time.Since(began)
	}
	switch {
	case settled == lock.SettleFenced:
		return f.follow(ctx, ask)
	case err == nil:
		return &replay{result: outcome.Superseded, answer: ending.Answer}
	}
	f.out.State = a.State().String()
	refused := refuse(problem.GateError(err))
	refused.final = errors.Is(err, lock.ErrClosing) // it would be cut at the app, and its claim would not say so
	return refused
}

// outdated waits for the attempt's turns. It returns an ending where another event has taken
// this one's place, and an error where the sender is refused.
func (f *forwarding) outdated(a *lock.Attempt) (*lock.Ending, error) {
	v := f.judgement.order
	if err := a.Await(); err != nil || len(v.Objects) == 0 {
		return nil, err
	}
	if f.route.RunsLatest() {
		return f.merged(a)
	}
	if v.Series == "" {
		return nil, nil
	}
	if v.Stamp == nil {
		f.h.tel.Ordered(f.route.Name, telemetry.OrderUnstamped)
		return nil, nil
	}
	older, err := a.Older(f.route.seriesKey(v, v.Series), *v.Stamp, v.Objects[0].Kind.Wait)
	if err != nil || !older {
		return nil, err
	}
	switch policy := f.route.Ordering.Newest.Older; {
	case policy == order.Forward, policy == order.Hold && a.Reopened():
		f.h.tel.Ordered(f.route.Name, telemetry.OrderOlderForwarded)
		f.judgement.older, f.out.Detail = true, problem.ErrOlder.Error()
		return nil, nil
	case policy == order.Hold:
		f.h.tel.Ordered(f.route.Name, telemetry.OrderOlderHeld)
		return &lock.Ending{State: lock.StateReleased, Reason: lock.ReasonOlder, GiveUp: true}, problem.ErrOlder
	}
	f.h.tel.Ordered(f.route.Name, telemetry.OrderOlderDiscarded)
	return f.route.doneUnsent(lock.ReasonOlder), nil
}

// doneUnsent ends an event with the answer that its provider takes for a success.
func (r *route) doneUnsent(reason string) *lock.Ending {
	return &lock.Ending{State: lock.StateDone, Reason: reason, Answer: r.Inbox.Accept}
}

// seriesKey names a series of a delivery's first object. No two scopes share one: what one
// handler got takes the place of nothing that another is to get.
func (r *route) seriesKey(v *order.Values, name string) lock.Key {
	o := v.Objects[0]
	return lock.SeriesKey(r.namespace, o.Kind.Name, r.Scope+" "+o.Key+" "+name)
}

// countObjects counts a delivery that runs without a turn which it may need.
func countObjects(tel *telemetry.Telemetry, r *route, v *order.Values) {
	switch {
	case v.TooMany:
		tel.Ordered(r.Name, telemetry.OrderTooMany)
	case len(v.Objects) == 0 && r.Ordering.Turn != nil:
		tel.Ordered(r.Name, telemetry.OrderUnnamed)
	}
}

// orderNames returns the routes that say something about order, and the kinds of object.
func orderNames(c *config.Config) (routes, kinds []string) {
	for _, r := range c.Routes {
		if r.Ordering != nil {
			routes = append(routes, r.Name)
		}
	}
	return routes, c.ObjectNames()
}
