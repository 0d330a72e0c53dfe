package telemetry

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// A HealthObserver reports one value of a health metric for a route. label is the route's
// state, such as "protected", or a kind of failure, such as "held". If the same route and
// label are reported twice, the last value applies.
type HealthObserver func(route, label string, value int64)

// ObserveHealth registers the metrics for the routes' states and failures. Call it once. The
// callbacks states and failures supply the values on every scrape. They must be safe for
// concurrent use, and must not block or query the store.
func (t *Telemetry) ObserveHealth(states, failures func(HealthObserver)) error {
	gauge := func(name, labelName, description string, report func(HealthObserver)) error {
		_, err := t.meter.Int64ObservableGauge(name, metric.WithDescription(description),
			metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
				report(func(route, label string, value int64) {
					o.Observe(value, metric.WithAttributes(attribute.String("route", route), attribute.String(labelName, label)))
				})
				return nil
			}))
		return err
	}
	return errors.Join(
		gauge("oncegate.route.state", "state", "1 for the current state of each route, queue and job scope.", states),
		gauge("oncegate.failing", "kind", "1 for each failure that needs a person. The route label is empty if the failure is not specific to a route.", failures),
	)
}
