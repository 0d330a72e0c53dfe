package telemetry

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// ObserveProbes registers the metric for the test requests that oncegate sends to a route's
// public URL, to detect whether requests can reach the app without passing through oncegate.
// Call it once. report supplies the counts on every scrape. It must be safe for concurrent
// use, and must not block or query the store.
func (t *Telemetry) ObserveProbes(report func(func(route, responder string, n int64))) error {
	_, err := t.meter.Int64ObservableGauge("oncegate.probes", metric.WithUnit("{probe}"),
		metric.WithDescription("Latest probes of the public URL, by responder: oncegate, nobody (no "+
			"handler), unsure, other (a bypass) or none (no response)."),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			report(func(route, responder string, n int64) {
				o.Observe(n, metric.WithAttributes(attribute.String("route", route), attribute.String("responder", responder)))
			})
			return nil
		}))
	return err
}
