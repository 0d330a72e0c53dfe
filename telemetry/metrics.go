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
	deliveries   metric.Int64Counter
	duplicates   metric.Int64Counter
	rejections   metric.Int64Counter
	differing    metric.Int64Counter
	mismatches   metric.Int64Counter
	unclaimed    metric.Int64Counter
	slow         metric.Int64Counter
	repeats      metric.Int64Counter
	duplicateAge metric.Float64Histogram
	waits        metric.Float64Histogram
	claims       metric.Float64Histogram
	upstream     metric.Float64Histogram
	settles      metric.Float64Histogram

	renewals         metric.Int64Counter
	fenced           metric.Int64Counter
	expiredLeases    metric.Int64Counter
	gracePeriods     metric.Int64Counter
	truncated        metric.Int64Counter
	lostRecords      metric.Int64Counter
	secondRuns       metric.Int64Counter
	late             metric.Int64Counter
	pending          metric.Int64Counter
	flushed          metric.Int64Counter
	cacheHits        metric.Int64Counter
	swept            metric.Int64Counter
	purged           metric.Int64Counter
	backgroundErrors metric.Int64Counter
	storeErrors      metric.Int64Counter
	journalErrors    metric.Int64Counter
	witnessQueries   metric.Int64Counter
	transactions     metric.Int64Counter
	reloads          metric.Int64Counter
	decisions        metric.Int64Counter
	roundTrips       metric.Float64Histogram
	roundTripRecords metric.Int64Histogram

	objectLocks     metric.Int64Counter
	objectLockWaits metric.Float64Histogram
	ordered         metric.Int64Counter

	server metric.Float64Histogram
	client metric.Float64Histogram
}

// An instrumentBuilder creates instruments and collects their errors.
type instrumentBuilder struct {
	meter metric.Meter
	errs  []error
}

func (m *instrumentBuilder) counter(name, unit, description string) metric.Int64Counter {
	c, err := m.meter.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(description))
	m.errs = append(m.errs, err)
	return c
}

func (m *instrumentBuilder) seconds(name string, bounds []float64, description string) metric.Float64Histogram {
	h, err := m.meter.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(description),
		metric.WithExplicitBucketBoundaries(bounds...))
	m.errs = append(m.errs, err)
	return h
}

func newInstruments(meter metric.Meter) (instruments, error) {
	// Histogram bucket boundaries. All except batch are in seconds.
	var (
		store   = []float64{0.0002, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5}
		app     = []float64{0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120}
		wait    = []float64{0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 30}
		age     = []float64{1, 10, 60, 300, 1800, 3600, 6 * 3600, 86400, 3 * 86400, 7 * 86400, 14 * 86400, 35 * 86400}
		batch   = []float64{1, 2, 4, 8, 16, 32, 64, 128, 256}
		request = []float64{0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10} // as the conventions recommend
	)
	m := &instrumentBuilder{meter: meter}
	i := instruments{
		deliveries:   m.counter("oncegate.deliveries", "{delivery}", "Deliveries by route and result. Series with by=inbox count the inbox's own attempts."),
		duplicates:   m.counter("oncegate.duplicates", "{delivery}", "Deliveries of an event that had been seen before."),
		rejections:   m.counter("oncegate.observed_rejections", "{delivery}", "Observed deliveries that enforce mode would have rejected, by result."),
		differing:    m.counter("oncegate.differing_payloads", "{delivery}", "Duplicates whose payload differed from the original delivery."),
		mismatches:   m.counter("oncegate.payload_mismatches", "{delivery}", "Duplicates with a different payload, on routes that do not expect payloads to change."),
		unclaimed:    m.counter("oncegate.forwarded_unclaimed", "{delivery}", "Deliveries forwarded without a claim, by result and whether they were verified."),
		repeats:      m.counter("oncegate.batch.repeats", "{event}", "Events that were already done but reached the app again in a batch with new events."),
		slow:         m.counter("oncegate.slow_responses", "{response}", "App responses that arrived after the sender's timeout, which usually causes a duplicate."),
		duplicateAge: m.seconds("oncegate.duplicate.age", age, "Time from the first delivery of an event to a duplicate of it."),
		waits:        m.seconds("oncegate.wait.duration", wait, "Time a duplicate waited for a running attempt, by result."),
		claims:       m.seconds("oncegate.claim.duration", store, "Time taken to claim an event or to find its existing claim."),
		upstream:     m.seconds("oncegate.upstream.duration", app, "Time from sending an attempt to the end of the app's response."),
		settles:      m.seconds("oncegate.settle.duration", store, "Time to settle an attempt."),

		renewals:         m.counter("oncegate.renewals", "{write}", "Leases renewed."),
		fenced:           m.counter("oncegate.fenced_writes", "{write}", "Writes rejected because the attempt no longer held its claim."),
		expiredLeases:    m.counter("oncegate.expired_leases", "{claim}", "Running claims whose lease expired."),
		gracePeriods:     m.counter("oncegate.grace_periods", "{claim}", "Expired leases whose holder was given extra time to report the outcome."),
		secondRuns:       m.counter("oncegate.possible_second_runs", "{attempt}", "Attempts started after an earlier attempt had an unknown outcome."),
		late:             m.counter("oncegate.late_responses", "{response}", "2xx responses saved after the attempt had lost its claim."),
		pending:          m.counter("oncegate.pending_writes", "{write}", "Writes queued for later because the store did not accept them in time."),
		flushed:          m.counter("oncegate.flushed_writes", "{write}", "Store writes that were queued for later and have since been saved or become unnecessary."),
		cacheHits:        m.counter("oncegate.cache_hits", "{delivery}", "Stored responses replayed from memory without querying the store."),
		swept:            m.counter("oncegate.swept_claims", "{claim}", "Claims with expired leases that the background sweep marked as unknown."),
		purged:           m.counter("oncegate.purged", "{record}", "Records removed at the end of their retention."),
		backgroundErrors: m.counter("oncegate.background_errors", "{error}", "Sweeps and purges that failed."),
		storeErrors:      m.counter("oncegate.store.errors", "{error}", "Round trips to the store that failed."),
		lostRecords:      m.counter("oncegate.lost_records", "{record}", "Records that disappeared unexpectedly, which means that the store was emptied or replaced."),
		truncated:        m.counter("oncegate.truncated_claims", "{claim}", "Claims saved without their request or response body because they were too large for the store."),
		journalErrors:    m.counter("oncegate.journal.errors", "{write}", "Queued writes that could not be saved to disk and exist only in memory."),
		witnessQueries:   m.counter("oncegate.witness.results", "{query}", "Witness queries, by result."),
		transactions:     m.counter("oncegate.transactions", "{transaction}", "Transactions in the app's database, by result."),
		reloads:          m.counter("oncegate.config.reloads", "{reload}", "Configuration reloads, by result."),
		decisions:        m.counter("oncegate.operator.decisions", "{decision}", "Actions on events made through this replica's API or dashboard."),
		roundTrips:       m.seconds("oncegate.store.round_trip.duration", store, "Time of one round trip to the store."),

		objectLocks:     m.counter("oncegate.object_locks", "{lock}", "Object lock requests, by kind of object, holder and result."),
		objectLockWaits: m.seconds("oncegate.object_lock.wait.duration", wait, "Time spent waiting for an object lock."),
		ordered:         m.counter("oncegate.order.exceptions", "{delivery}", "Deliveries that lacked an object or timestamp, were outdated, or were merged into a later one."),

		server: m.seconds("http.server.request.duration", request, "Duration of HTTP server requests."),
		client: m.seconds("http.client.request.duration", request, "Duration of HTTP client requests."),
	}
	var err error
	i.roundTripRecords, err = meter.Int64Histogram("oncegate.store.round_trip.records", metric.WithUnit("{record}"),
		metric.WithDescription("Number of records written or read in one round trip to the store."),
		metric.WithExplicitBucketBoundaries(batch...))
	return i, errors.Join(append(m.errs, err)...)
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
		for _, word := range outcome.Results() {
			if word.ReachedUnclaimed() {
				for _, verified := range []bool{false, true} {
					t.unclaimed.Add(ctx, 0, l.forwarded.get(forwardedKey{name, word, verified}).add...)
				}
			}
		}
		for _, word := range []outcome.Result{outcome.Unverified, outcome.Unkeyed, outcome.Malformed} {
			t.rejections.Add(ctx, 0, l.outcome.get(outcomeKey{name, word}).add...)
		}
		for _, c := range []metric.Int64Counter{t.duplicates, t.differing, t.mismatches, t.repeats, t.slow} {
			c.Add(ctx, 0, l.route.get(name).add...)
		}
	}
	for name := range l.scopes {
		for _, stated := range witnessResults {
			t.witnessQueries.Add(ctx, 0, l.witness.get(witnessKey{name, stated}).add...)
		}
		for _, c := range []metric.Int64Counter{t.renewals, t.fenced, t.expiredLeases, t.gracePeriods, t.truncated, t.secondRuns, t.late} {
			c.Add(ctx, 0, l.scope.get(name).add...)
		}
	}
	t.labels.Store(l)
}

// zero initializes the counters that do not depend on the configuration.
func (i *instruments) zero(ctx context.Context) {
	for _, c := range []metric.Int64Counter{i.pending, i.flushed, i.cacheHits, i.swept, i.purged, i.backgroundErrors, i.lostRecords, i.storeErrors, i.journalErrors} {
		c.Add(ctx, 0)
	}
	for _, ok := range []bool{true, false} {
		i.reloads.Add(ctx, 0, reloadResult(ok))
	}
	for _, action := range []string{"retry", "mark-done", "discard", "abandon", "erase", "forget"} {
		i.decisions.Add(ctx, 0, actionLabel(action))
	}
}
