package telemetry

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
	"oncegate/lock/decision"
)

// Claim counts what the claim protocol did beside the answer to a delivery. It
// is what a gate's observer is set to; it returns at once.
func (t *Telemetry) Claim(e lock.Event) {
	ctx := context.Background()
	l := t.labels.Load()
	scope := func() options { return l.scope.get(l.scopeName(e.Scope)) }
	switch e.Kind {
	case lock.EventRenewed:
		t.renewals.Add(ctx, 1, scope().add...)
	case lock.EventFenced:
		t.fenced.Add(ctx, 1, scope().add...)
	case lock.EventLapsed:
		t.lapses.Add(ctx, 1, scope().add...)
	case lock.EventGrace:
		t.graces.Add(ctx, 1, scope().add...)
	case lock.EventForgotten:
		t.forgotten.Add(ctx, 1)
	case lock.EventLightened:
		t.lightened.Add(ctx, 1, scope().add...)
	case lock.EventSecondRun:
		t.secondRuns.Add(ctx, 1, scope().add...)
	case lock.EventLate:
		t.late.Add(ctx, 1, scope().add...)
	case lock.EventPending:
		t.pending.Add(ctx, 1)
	case lock.EventFlushed:
		t.flushed.Add(ctx, 1)
	case lock.EventMemoryHit:
		t.memoryHits.Add(ctx, 1)
	case lock.EventSwept:
		t.swept.Add(ctx, int64(e.N))
	case lock.EventPurged:
		t.purged.Add(ctx, int64(e.N))
		if e.Err == nil {
			t.lastPurge.Store(time.Now().UnixNano())
		}
	case lock.EventOtherLeads:
		t.lastPurge.Store(0)
	case lock.EventBackgroundErr:
		t.backgroundErrors.Add(ctx, 1)
	case lock.EventJournalError:
		t.journalErrors.Add(ctx, int64(e.N))
	case lock.EventWitness:
		t.witnessAnswers.Add(ctx, 1, l.witness.get(witnessKey{l.scopeName(e.Scope), e.WitnessResult}).add...)
	case lock.EventTurn:
		t.turn(ctx, "delivery", e)
	case lock.EventPageTurn:
		t.turn(ctx, "page", e)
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

// purgedAt is when a purge last did what it had to; zero: never, or another replica purges.
func (t *Telemetry) purgedAt() time.Time {
	if at := t.lastPurge.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

var witnessResults = []lock.WitnessResult{lock.WitnessNothing, lock.WitnessYes, lock.WitnessNo, lock.WitnessRetry, lock.WitnessHold}

// Reloaded counts a configuration that was taken over while running, or refused.
func (t *Telemetry) Reloaded(ok bool) { t.reloads.Add(context.Background(), 1, reloadResult(ok)) }

func reloadResult(ok bool) metric.MeasurementOption {
	word := "failed"
	if ok {
		word = "done"
	}
	return metric.WithAttributes(attribute.String("result", word))
}

// Decided counts an operator's decision that was written.
func (t *Telemetry) Decided(v decision.Verb) { t.decisions.Add(context.Background(), 1, verbLabel(v)) }

func verbLabel(v decision.Verb) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("verb", v.String()))
}
