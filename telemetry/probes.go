package telemetry

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// ObserveProbes starts to report who answered the probes of each route. report is
// called as the functions of [Gauges] are. Call it once.
func (t *Telemetry) ObserveProbes(report func(func(route, responder string, n int64))) error {
	_, err := t.meter.Int64ObservableGauge("oncegate.probes", metric.WithUnit("{probe}"),
		metric.WithDescription("Probes of the last round through the public address, by who answered: oncegate, nobody (no handler), unsure, other (a way round), none."),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			report(func(route, responder string, n int64) {
				o.Observe(n, metric.WithAttributes(attribute.String("route", route), attribute.String("responder", responder)))
			})
			return nil
		}))
	return err
}
