package telemetry

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
)

// An Inbox is one scope's, as this replica sees it.
type Inbox struct {
	// Backlog is the store's, as last counted: every replica tells the same.
	lock.Backlog
	// Routed says that a route has the scope. Without one all that follows is zero.
	Routed                        bool
	MaxEvents, MaxBytes           int64
	Paused, Draining, BreakerOpen bool
	Workers                       int64 // at work
	OutOfOrder                    int64 // attempts, since the start
}

// ObserveInbox starts to report the inboxes, by scope. status is called as the functions of
// [Gauges] are. Call it once.
func (t *Telemetry) ObserveInbox(status func() map[string]Inbox) error {
	var errs []error
	each := func(observe func(o metric.Int64Observer, in *Inbox, scope attribute.KeyValue)) metric.Int64ObservableOption {
		return metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			for scope, in := range status() {
				if in.Routed {
					observe(o, &in, attribute.String("scope", scope))
				}
			}
			return nil
		})
	}
	one := func(value func(*Inbox) int64) metric.Int64ObservableOption {
		return each(func(o metric.Int64Observer, in *Inbox, scope attribute.KeyValue) {
			o.Observe(value(in), metric.WithAttributes(scope))
		})
	}
	flag := func(is func(*Inbox) bool) metric.Int64ObservableOption {
		return one(func(in *Inbox) int64 { return truth(func() bool { return is(in) })() })
	}
	gauge := func(name, unit, about string, callback metric.Int64ObservableOption) {
		_, err := t.meter.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(about), callback)
		errs = append(errs, err)
	}
	gauge("oncegate.inbox.events", "{event}", "Events that are acknowledged and not done, by state; the same from every replica.", each(observeStates))
	gauge("oncegate.inbox.events.limit", "{event}", "How many there may be.", one(func(in *Inbox) int64 { return in.MaxEvents }))
	gauge("oncegate.inbox.size", "By", "What their requests take.", one(func(in *Inbox) int64 { return in.Bytes }))
	gauge("oncegate.inbox.size.limit", "By", "How much that may be.", one(func(in *Inbox) int64 { return in.MaxBytes }))
	gauge("oncegate.inbox.overdue", "s", "For how long the earliest of them has been due.", one(func(in *Inbox) int64 { return int64(in.Overdue.Seconds()) }))
	gauge("oncegate.inbox.workers", "{worker}", "Workers that are at work.", one(func(in *Inbox) int64 { return in.Workers }))
	gauge("oncegate.inbox.paused", "", "1 where an operator has paused the inbox.", flag(func(in *Inbox) bool { return in.Paused }))
	gauge("oncegate.inbox.draining", "", "1 where an operator drains it.", flag(func(in *Inbox) bool { return in.Draining }))
	gauge("oncegate.inbox.breaker.open", "", "1 where this replica only probes the app.", flag(func(in *Inbox) bool { return in.BreakerOpen }))
	_, err := t.meter.Int64ObservableCounter("oncegate.inbox.out_of_order", metric.WithUnit("{attempt}"),
		metric.WithDescription("Attempts at events that have overtaken a stuck one of their object, or were overtaken."),
		one(func(in *Inbox) int64 { return in.OutOfOrder }))
	return errors.Join(append(errs, err, t.gauge("oncegate.inbox.unrouted", "{event}",
		"Acknowledged events, dead ones aside, in scopes that no route has.", func() int64 { return unrouted(status()) }))...)
}

func observeStates(o metric.Int64Observer, in *Inbox, scope attribute.KeyValue) {
	for state, n := range map[lock.State]int64{
		lock.StateAccepted: in.Accepted, lock.StateUnknown: in.Unknown, lock.StateDead: in.Dead,
		lock.StateRunning: in.Events - in.Accepted - in.Unknown - in.Dead,
	} {
		o.Observe(n, metric.WithAttributes(scope, attribute.String("state", state.String())))
	}
}

func unrouted(all map[string]Inbox) (events int64) {
	for _, in := range all {
		if !in.Routed {
			events += in.Events - in.Dead
		}
	}
	return events
}
