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
	Routed              bool
	Paused, BreakerOpen bool
	Workers             int64 // busy workers
}

// ObserveInbox registers the inbox metrics. Call it once. status returns the inboxes by
// scope on every scrape. It must be safe for concurrent use, and must not block or query the
// store.
func (t *Telemetry) ObserveInbox(status func() map[string]Inbox) error {
	events, err1 := t.meter.Int64ObservableGauge("oncegate.inbox.events", metric.WithUnit("{event}"),
		metric.WithDescription("Events in the inbox, by status. All replicas report the same value."))
	overdue, err2 := t.meter.Int64ObservableGauge("oncegate.inbox.overdue", metric.WithUnit("s"),
		metric.WithDescription("Time since the most overdue event became due."))
	paused, err3 := t.meter.Int64ObservableGauge("oncegate.inbox.paused", metric.WithDescription("1 if the inbox is paused."))
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	_, err := t.meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
		for name, in := range status() {
			if !in.Routed {
				continue
			}
			scope := attribute.String("scope", name)
			o.ObserveInt64(overdue, int64(in.Overdue.Seconds()), metric.WithAttributes(scope))
			o.ObserveInt64(paused, boolToInt(in.Paused), metric.WithAttributes(scope))
			for status, n := range in.byStatus() {
				o.ObserveInt64(events, n, metric.WithAttributes(scope, attribute.String("status", status)))
			}
		}
		return nil
	}, events, overdue, paused)
	return err
}

// byStatus counts the inbox's events under the status names that users see. Held events count
// as unknown.
func (in *Inbox) byStatus() map[string]int64 {
	return map[string]int64{
		"pending": in.Accepted,
		"running": in.Events - in.Accepted - in.Unknown - in.Dead,
		"unknown": in.Unknown,
		"dead":    in.Dead,
	}
}
