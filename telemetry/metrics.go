package telemetry

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/metric"

	"oncegate/telemetry/outcome"
)

// instruments holds the counters and histograms. Prometheus names are derived from the
// OpenTelemetry names: oncegate.deliveries becomes oncegate_deliveries_total, and the unit
// "s" adds _seconds.
type instruments struct {
	deliveries metric.Int64Counter
	duplicates metric.Int64Counter
	mismatches metric.Int64Counter
	slow       metric.Int64Counter
	upstream   metric.Float64Histogram

	secondRuns    metric.Int64Counter
	expiredLeases metric.Int64Counter
	fenced        metric.Int64Counter
	objectLocks   metric.Int64Counter

	roundTrips       metric.Float64Histogram
	storeErrors      metric.Int64Counter
	lostRecords      metric.Int64Counter
	journalErrors    metric.Int64Counter
	purged           metric.Int64Counter
	backgroundErrors metric.Int64Counter
	reloads          metric.Int64Counter
}

// An instrumentBuilder creates instruments and collects their errors.
type instrumentBuilder struct {
	meter metric.Meter
	errs  []error
}

func (b *instrumentBuilder) counter(name, unit, description string) metric.Int64Counter {
	c, err := b.meter.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(description))
	b.errs = append(b.errs, err)
	return c
}

func (b *instrumentBuilder) seconds(name string, bounds []float64, description string) metric.Float64Histogram {
	h, err := b.meter.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(description),
		metric.WithExplicitBucketBoundaries(bounds...))
	b.errs = append(b.errs, err)
	return h
}

func newInstruments(meter metric.Meter) (instruments, error) {
	// Histogram bucket boundaries, in seconds.
	var (
		store = []float64{0.0002, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5}
		app   = []float64{0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120}
	)
	b := &instrumentBuilder{meter: meter}
	i := instruments{
		deliveries: b.counter("oncegate.deliveries", "{delivery}", "Deliveries by route and result. Series with by=inbox count the inbox's own attempts, and those with by=operator count operators' retries."),
		duplicates: b.counter("oncegate.duplicates", "{delivery}", "Deliveries of an event that had been seen before."),
		mismatches: b.counter("oncegate.payload_mismatches", "{delivery}", "Duplicates with a different payload, on routes that do not expect payloads to change."),
		slow:       b.counter("oncegate.slow_responses", "{response}", "App responses that arrived after the sender's timeout, which usually causes a duplicate."),
		upstream:   b.seconds("oncegate.upstream.duration", app, "Time from sending an attempt to the end of the app's response."),

		fenced:           b.counter("oncegate.fenced_writes", "{write}", "Writes rejected because the attempt no longer held its claim."),
		expiredLeases:    b.counter("oncegate.expired_leases", "{claim}", "Running claims whose lease expired."),
		secondRuns:       b.counter("oncegate.possible_second_runs", "{attempt}", "Attempts sent to the app after an earlier attempt had an unknown outcome."),
		purged:           b.counter("oncegate.purged", "{record}", "Records removed at the end of their retention."),
		backgroundErrors: b.counter("oncegate.background_errors", "{error}", "Sweeps and purges that failed."),
		storeErrors:      b.counter("oncegate.store.errors", "{error}", "Round trips to the store that failed."),
		lostRecords:      b.counter("oncegate.lost_records", "{record}", "Records that disappeared unexpectedly, which means that the store was emptied or replaced."),
		journalErrors:    b.counter("oncegate.journal.errors", "{write}", "Queued writes that could not be saved to disk and exist only in memory."),
		reloads:          b.counter("oncegate.config.reloads", "{reload}", "Configuration reloads, by result."),
		roundTrips:       b.seconds("oncegate.store.round_trip.duration", store, "Time of one round trip to the store."),

		objectLocks: b.counter("oncegate.object_locks", "{lock}", "Object lock requests, by kind of object, holder and result."),
	}
	return i, errors.Join(b.errs...)
}

// SetRoutes sets the configured routes and the upstream for pass-through requests. Unknown
// routes are labelled "_OTHER". Calling it again after a reload keeps the existing counts.
//
// It initializes each route's counters to zero, so that alerts can see their first increase.
func (t *Telemetry) SetRoutes(passing Upstream, routes []Route) {
	l := newLabels(passing, routes)
	ctx := context.Background()
	for name := range l.routes {
		for _, word := range outcome.Results() {
			t.deliveries.Add(ctx, 0, l.outcome.get(outcomeKey{name, word}).add...)
		}
		for _, c := range []metric.Int64Counter{t.duplicates, t.mismatches, t.slow} {
			c.Add(ctx, 0, l.route.get(name).add...)
		}
	}
	for name := range l.scopes {
		for _, c := range []metric.Int64Counter{t.secondRuns, t.expiredLeases, t.fenced} {
			c.Add(ctx, 0, l.scope.get(name).add...)
		}
	}
	t.labels.Store(l)
}

// zero initializes the counters that do not depend on the configuration.
func (i *instruments) zero(ctx context.Context) {
	for _, c := range []metric.Int64Counter{i.purged, i.backgroundErrors, i.lostRecords, i.storeErrors, i.journalErrors} {
		c.Add(ctx, 0)
	}
	for _, ok := range []bool{true, false} {
		i.reloads.Add(ctx, 0, reloadResult(ok))
	}
}
