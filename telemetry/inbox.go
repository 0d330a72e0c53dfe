package telemetry

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
)

// An Inbox is this replica's view of one scope's inbox.
type Inbox struct {
	// Backlog is the latest count from the store, so all replicas report the same values.
	lock.Backlog
	// Routed is true if a route uses the scope. Otherwise the fields below are zero.
	Routed                        bool
	MaxEvents, MaxBytes           int64
	Paused, Draining, BreakerOpen bool
	Workers                       int64 // busy workers
	OutOfOrder                    int64 // total attempts made out of order
}

// ObserveInbox registers the inbox metrics. Call it once. status returns the inboxes by
// scope on every scrape. It must be safe for concurrent use, and must not block or query the
// store.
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
		return one(func(in *Inbox) int64 { return boolToInt(func() bool { return is(in) })() })
	}
	gauge := func(name, unit, description string, callback metric.Int64ObservableOption) {
		_, err := t.meter.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(description), callback)
		errs = append(errs, err)
	}
	gauge("oncegate.inbox.events", "{event}", "Events in the inbox, by state. All replicas report the same value.", each(observeStates))
	gauge("oncegate.inbox.events.limit", "{event}", "Maximum number of events in the inbox.", one(func(in *Inbox) int64 { return in.MaxEvents }))
	gauge("oncegate.inbox.size", "By", "Size of the requests in the inbox.", one(func(in *Inbox) int64 { return in.Bytes }))
	gauge("oncegate.inbox.size.limit", "By", "Maximum size of the requests in the inbox.", one(func(in *Inbox) int64 { return in.MaxBytes }))
	gauge("oncegate.inbox.overdue", "s", "Time since the most overdue event became due.", one(func(in *Inbox) int64 { return int64(in.Overdue.Seconds()) }))
	gauge("oncegate.inbox.workers", "{worker}", "Busy inbox workers.", one(func(in *Inbox) int64 { return in.Workers }))
	gauge("oncegate.inbox.paused", "", "1 if the inbox is paused.", flag(func(in *Inbox) bool { return in.Paused }))
	gauge("oncegate.inbox.draining", "", "1 if the inbox is draining.", flag(func(in *Inbox) bool { return in.Draining }))
	gauge("oncegate.inbox.breaker.open", "", "1 if this replica's circuit breaker is open.", flag(func(in *Inbox) bool { return in.BreakerOpen }))
	_, err := t.meter.Int64ObservableCounter("oncegate.inbox.out_of_order", metric.WithUnit("{attempt}"),
		metric.WithDescription("Attempts made out of order because an event for the same object was stuck."),
		one(func(in *Inbox) int64 { return in.OutOfOrder }))
	return errors.Join(append(errs, err, t.gauge("oncegate.inbox.unrouted", "{event}",
		"Inbox events in scopes that have no route, excluding dead letters.", func() int64 { return unrouted(status()) }))...)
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
