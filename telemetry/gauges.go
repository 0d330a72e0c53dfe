package telemetry

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
)

// Gauges supply current values for metrics. Each function is called on every scrape and
// export. It must be safe for concurrent use and must not block or query the store. If a
// function is nil, its metric is omitted.
type Gauges struct {
	// InFlight is the number of deliveries in progress. InFlightBytes is the memory used by
	// their bodies and responses.
	InFlight, InFlightBytes func() int64
	// Unread is the number of deliveries that are still being read and verified. UnreadBytes
	// is the memory reserved for them.
	Unread, UnreadBytes func() int64
	// Pending is the number of writes waiting in the journal.
	Pending func() int64
	// StoreUp reports whether the last request and the last write to the store succeeded.
	StoreUp func() bool
	// StoreUsable reports whether the store passed its last safety check.
	StoreUsable func() bool
	// StoreUnknown is the number of store settings whose safety could not be checked, for
	// example because a hosted Redis disables the CONFIG command.
	StoreUnknown func() int64
	// StoreStats returns the latest claim counts. It returns nil except on the one replica
	// that is elected to do maintenance, so that a sum over all replicas is correct.
	StoreStats func() *lock.Stats
	// Dropped is the total number of deliveries missing from the delivery log.
	Dropped func() int64
	// LogLost is the total number of dropped log lines.
	LogLost func() int64
	// DeliveryLogPurged is the time of the last successful purge of the delivery log, or the
	// start time before the first purge. It is zero if the log is disabled.
	DeliveryLogPurged func() time.Time
}

// Observe registers a metric for each function in g that is not nil. Call it once.
func (t *Telemetry) Observe(g Gauges) error {
	return errors.Join(
		t.gauge("oncegate.in_flight", "{delivery}", "Deliveries in flight.", g.InFlight),
		t.gauge("oncegate.in_flight.size", "By", "Bytes of memory reserved for deliveries in flight.", g.InFlightBytes),
		t.gauge("oncegate.in_flight.unread", "{delivery}", "Deliveries in flight that are still being read and verified.", g.Unread),
		t.gauge("oncegate.in_flight.unread.size", "By", "Bytes of memory reserved for deliveries that are still being read and verified.", g.UnreadBytes),
		t.gauge("oncegate.journal.depth", "{write}", "Writes waiting in the journal for the store.", g.Pending),
		t.gauge("oncegate.store.up", "", "1 if the last request and the last write to the store succeeded.", boolToInt(g.StoreUp)),
		t.gauge("oncegate.store.usable", "", "1 if the store passed its last safety check.", boolToInt(g.StoreUsable)),
		t.gauge("oncegate.store.unknown_checks", "{check}", "Safety checks that the store did not allow oncegate to run.", g.StoreUnknown),
		t.claimGauge(g.StoreStats),
		t.scopeGauge(g.StoreStats),
		t.expiredGauge(g.StoreStats),
		t.timestamp("oncegate.purge.last_success.timestamp", "Time of the last successful purge of expired records. Only one replica reports this.", t.purgedAt),
		t.timestamp("oncegate.delivery_log.purge.last_success.timestamp", "Time of the last successful purge of the delivery log, or the start time before the first purge.", g.DeliveryLogPurged),
		t.total("oncegate.delivery_log.dropped", "{delivery}", "Deliveries missing from the delivery log because its buffer was full or its database was down.", g.Dropped),
		t.total("oncegate.log.lost", "{line}", "Log lines dropped because the output was blocked or too slow.", g.LogLost),
	)
}

func boolToInt(f func() bool) func() int64 {
	if f == nil {
		return nil
	}
	return func() int64 {
		if f() {
			return 1
		}
		return 0
	}
}

func (t *Telemetry) gauge(name, unit, description string, f func() int64) error {
	if f == nil {
		return nil
	}
	_, err := t.meter.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(description),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			o.Observe(f())
			return nil
		}))
	return err
}

// total registers a counter whose value comes from f.
func (t *Telemetry) total(name, unit, description string, f func() int64) error {
	if f == nil {
		return nil
	}
	_, err := t.meter.Int64ObservableCounter(name, metric.WithUnit(unit), metric.WithDescription(description),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			o.Observe(f())
			return nil
		}))
	return err
}

// timestamp registers a gauge that reports a time in Unix seconds. A zero time is omitted.
func (t *Telemetry) timestamp(name, description string, f func() time.Time) error {
	if f == nil {
		return nil
	}
	_, err := t.meter.Float64ObservableGauge(name, metric.WithUnit("s"), metric.WithDescription(description),
		metric.WithFloat64Callback(func(_ context.Context, o metric.Float64Observer) error {
			if at := f(); !at.IsZero() {
				o.Observe(float64(at.UnixMilli()) / 1000)
			}
			return nil
		}))
	return err
}

// expiredGauge registers the count of expired records that are not yet purged.
func (t *Telemetry) expiredGauge(f func() *lock.Stats) error {
	if f == nil {
		return nil
	}
	_, err := t.meter.Int64ObservableGauge("oncegate.records_past_retention", metric.WithUnit("{record}"),
		metric.WithDescription("Expired records that are not yet purged. Only one replica reports this."),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			if stats := f(); stats != nil && stats.Surveyed {
				o.Observe(int64(stats.Expired))
			}
			return nil
		}))
	return err
}

// claimGauge registers the claim counts by scope and state. States other than running and
// unknown are omitted until background maintenance has counted all records in the store.
// Scopes that are no longer configured are summed as _OTHER, so that their unknown claims
// still trigger alerts.
func (t *Telemetry) claimGauge(f func() *lock.Stats) error {
	if f == nil {
		return nil
	}
	states := []lock.State{lock.StateRunning, lock.StateDone, lock.StateReleased, lock.StateUnknown, lock.StateTombstone, lock.StateNewer}
	_, err := t.meter.Int64ObservableGauge("oncegate.claims", metric.WithUnit("{claim}"),
		metric.WithDescription("Claims in the store, by state. Only one replica reports this."),
		metric.WithInt64Callback(func(_ context.Context, o metric.Int64Observer) error {
			stats := f()
			if stats == nil {
				return nil
			}
			scopes := t.labels.Load().scopes
			for _, state := range states {
				if !stats.Surveyed && state != lock.StateRunning && state != lock.StateUnknown {
					continue
				}
				observe := func(scope string, n int) {
					o.Observe(int64(n), metric.WithAttributes(attribute.String("scope", scope), attribute.String("state", state.String())))
				}
				for scope := range scopes {
					observe(scope, stats.Claims[lock.ScopeState{Scope: scope, State: state}])
				}
				rest := 0
				for at, n := range stats.Claims {
					if at.State == state && !scopes[at.Scope] {
						rest += n
					}
				}
				observe(other, rest)
			}
			return nil
		}))
	return err
}

// scopeGauge registers the per-scope gauges for claims that may need an operator.
func (t *Telemetry) scopeGauge(f func() *lock.Stats) error {
	if f == nil {
		return nil
	}
	unfinished, err := t.meter.Int64ObservableGauge("oncegate.unfinished_claims", metric.WithUnit("{claim}"),
		metric.WithDescription("Claims that are not done and whose sender has stopped retrying. Only one replica reports this."))
	oldest, err2 := t.meter.Float64ObservableGauge("oncegate.unknown.oldest", metric.WithUnit("s"),
		metric.WithDescription("Longest time for which a current claim has been unknown, or 0 if there is none."))
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	_, err = t.meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
		stats := f()
		if stats == nil {
			return nil
		}
		for scope := range t.labels.Load().scopes {
			at := metric.WithAttributes(attribute.String("scope", scope))
			o.ObserveInt64(unfinished, int64(stats.Unfinished[scope]), at)
			o.ObserveFloat64(oldest, stats.Unknown[scope].Seconds(), at)
		}
		return nil
	}, unfinished, oldest)
	return err
}
