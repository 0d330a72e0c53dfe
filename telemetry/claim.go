package telemetry

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
)

// Claim updates the metrics when a lock.Gate reports activity, such as a lease renewal or a
// store error. It is used as the Gate's observer, and does not block.
func (t *Telemetry) Claim(e lock.Event) {
	ctx := context.Background()
	l := t.labels.Load()
	scope := func() options { return l.scope.get(l.scopeName(e.Scope)) }
	switch e.Kind {
	case lock.EventRenewed:
		t.renewals.Add(ctx, 1, scope().add...)
	case lock.EventFenced:
		t.fenced.Add(ctx, 1, scope().add...)
	case lock.EventLeaseExpired:
		t.expiredLeases.Add(ctx, 1, scope().add...)
	case lock.EventGrace:
		t.gracePeriods.Add(ctx, 1, scope().add...)
	case lock.EventRecordLost:
		t.lostRecords.Add(ctx, 1)
	case lock.EventBodyDropped:
		t.truncated.Add(ctx, 1, scope().add...)
	case lock.EventSecondRun:
		t.secondRuns.Add(ctx, 1, scope().add...)
	case lock.EventLate:
		t.late.Add(ctx, 1, scope().add...)
	case lock.EventPending:
		t.pending.Add(ctx, 1)
	case lock.EventFlushed:
		t.flushed.Add(ctx, 1)
	case lock.EventCacheHit:
		t.cacheHits.Add(ctx, 1)
	case lock.EventSwept:
		t.swept.Add(ctx, int64(e.N))
	case lock.EventPurged:
		t.purged.Add(ctx, int64(e.N))
		if e.Err == nil {
			t.lastPurge.Store(time.Now().UnixNano())
		}
	case lock.EventNotLeader:
		t.lastPurge.Store(0)
	case lock.EventBackgroundErr:
		t.backgroundErrors.Add(ctx, 1)
	case lock.EventJournalError:
		t.journalErrors.Add(ctx, int64(e.N))
	case lock.EventWitness:
		t.witnessQueries.Add(ctx, 1, l.witness.get(witnessKey{l.scopeName(e.Scope), e.WitnessResult}).add...)
	case lock.EventObjectLock:
		t.countObjectLock(ctx, "delivery", e)
	case lock.EventPageLock:
		t.countObjectLock(ctx, "page", e)
	case lock.EventStoreError:
		t.storeErrors.Add(ctx, 1)
	case lock.EventWriteRoundTrip:
		t.roundTrip(ctx, l.roundTrip.get("write"), e)
	case lock.EventReadRoundTrip:
		t.roundTrip(ctx, l.roundTrip.get("read"), e)
	}
}

func (t *Telemetry) roundTrip(ctx context.Context, op options, e lock.Event) {
	t.roundTrips.Record(ctx, e.Took.Seconds(), op.record...)
	t.roundTripRecords.Record(ctx, int64(e.N), op.record...)
}

// purgedAt returns when expired records were last deleted successfully. It is zero if that
// has not happened, or if another replica was elected to do the maintenance.
func (t *Telemetry) purgedAt() time.Time {
	if at := t.lastPurge.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

var witnessResults = []lock.WitnessResult{lock.WitnessInconclusive, lock.WitnessYes, lock.WitnessNo, lock.WitnessRetry, lock.WitnessHold}

// Reloaded counts a successful or failed configuration reload.
func (t *Telemetry) Reloaded(ok bool) { t.reloads.Add(context.Background(), 1, reloadResult(ok)) }

func reloadResult(ok bool) metric.MeasurementOption {
	word := "failed"
	if ok {
		word = "done"
	}
	return metric.WithAttributes(attribute.String("result", word))
}

// Decided counts an operator's action on an event.
func (t *Telemetry) Decided(action string) {
	t.decisions.Add(context.Background(), 1, actionLabel(action))
}

func actionLabel(action string) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("action", action))
}
