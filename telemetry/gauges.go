package telemetry

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Gauges supply current values for metrics. Each function is called on every scrape and
// export. It must be safe for concurrent use and must not block or query the store.
type Gauges struct {
	// InFlight is the number of deliveries in progress.
	InFlight func() int64
	// Pending is the number of writes waiting in the journal.
	Pending func() int64
	// StoreUp reports whether the last request and the last write to the store succeeded.
	StoreUp func() bool
	// StoreUsable reports whether the store passed its last safety check.
	StoreUsable func() bool
	// Dropped is the total number of deliveries missing from the delivery log.
	Dropped func() int64
}

// Observe registers a metric for each function in g. None may be nil. Call it once.
func (t *Telemetry) Observe(g Gauges) error {
	return errors.Join(
		t.gauge("oncegate.in_flight", "{delivery}", "Deliveries in flight.", g.InFlight),
		t.gauge("oncegate.journal.depth", "{write}", "Writes waiting in the journal for the store.", g.Pending),
		t.gauge("oncegate.store.up", "", "1 if the last request and the last write to the store succeeded.", asGauge(g.StoreUp)),
		t.gauge("oncegate.store.usable", "", "1 if the store passed its last safety check.", asGauge(g.StoreUsable)),
		t.total("oncegate.delivery_log.dropped", "{delivery}", "Deliveries missing from the delivery log because its buffer was full or its database was down.", g.Dropped),
	)
}

func asGauge(f func() bool) func() int64 {
	return func() int64 { return boolToInt(f()) }
}

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func (t *Telemetry) gauge(name, unit, description string, f func() int64) error {
	_, err := t.meter.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(description),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			o.Observe(f())
			return nil
		}))
	return err
}

// total registers a counter whose value comes from f.
func (t *Telemetry) total(name, unit, description string, f func() int64) error {
	_, err := t.meter.Int64ObservableCounter(name, metric.WithUnit(unit), metric.WithDescription(description),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			o.Observe(f())
			return nil
		}))
	return err
}

// A HealthObserver reports one value of a health metric. name is a route or a scope. label is a
// route's state, a kind of failure or an event status. If the same name and label are reported
// twice, the last value applies.
type HealthObserver func(name, label string, value int64)

// Health supplies the health metrics on every scrape. Its functions must be safe for concurrent
// use, and must not block or query the store.
type Health struct {
	States   func(HealthObserver) // by route and state
	Failures func(HealthObserver) // by route and kind
	Warnings func(HealthObserver) // by route and kind
	Events   func(HealthObserver) // by scope and status
}

// ObserveHealth registers the health metrics. Call it once.
func (t *Telemetry) ObserveHealth(h Health) error {
	gauge := func(metricName, nameKey, labelKey, description string, report func(HealthObserver)) error {
		_, err := t.meter.Int64ObservableGauge(metricName, metric.WithDescription(description),
			metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
				report(func(name, label string, value int64) {
					o.Observe(value, metric.WithAttributes(attribute.String(nameKey, name), attribute.String(labelKey, label)))
				})
				return nil
			}))
		return err
	}
	return errors.Join(
		gauge("oncegate.route.state", "route", "state", "1 for the current state of each route, queue and job scope.", h.States),
		gauge("oncegate.failing", "route", "kind", "1 for each failure that needs a person. The route label is empty if the failure is not specific to a route.", h.Failures),
		gauge("oncegate.warning", "route", "kind", "1 for each warning that causes a notification.", h.Warnings),
		gauge("oncegate.events", "scope", "status", "Failed, unknown, held and dead events. All replicas report the same value.", h.Events),
	)
}

// A Queue is one queue's consumer in this replica.
type Queue struct {
	Name     string
	States   map[string]int64 // 1 for the current state and 0 for all others
	Ended    map[string]int64 // total finished messages, by outcome
	Lag      int64            // -1 if unknown
	InFlight int64
}

// ObserveQueues registers the queue metrics. Call it once. status is called on every scrape.
// It must be safe for concurrent use, and must not block or query the store.
func (t *Telemetry) ObserveQueues(status func() []Queue) error {
	messages, description := metric.WithUnit("{message}"), metric.WithDescription
	state, err1 := t.meter.Int64ObservableGauge("oncegate.queue.state", description("State of a queue's consumer. The series for the current state is 1."))
	lag, err2 := t.meter.Int64ObservableGauge("oncegate.queue.lag", messages, description("Messages waiting at the broker, or -1 if unknown. All replicas report the same value."))
	inFlight, err3 := t.meter.Int64ObservableGauge("oncegate.queue.in_flight", messages, description("Messages that are received and not finished."))
	ended, err4 := t.meter.Int64ObservableCounter("oncegate.queue.messages", messages, description("Finished messages, by outcome."))
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}
	_, err := t.meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
		for _, q := range status() {
			name := attribute.String("queue", q.Name)
			at := metric.WithAttributes(name)
			o.ObserveInt64(lag, q.Lag, at)
			o.ObserveInt64(inFlight, q.InFlight, at)
			for word, is := range q.States {
				o.ObserveInt64(state, is, metric.WithAttributes(name, attribute.String("state", word)))
			}
			for word, n := range q.Ended {
				o.ObserveInt64(ended, n, metric.WithAttributes(name, attribute.String("outcome", word)))
			}
		}
		return nil
	}, state, lag, inFlight, ended)
	return err
}
