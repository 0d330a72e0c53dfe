package telemetry

import (
	"context"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// Record reports a delivery to the metrics, the span in ctx, the log and the delivery log.
// It does not wait for exporters. The delivery log retains the report's tags and response, so the
// caller must not modify them afterwards.
func (t *Telemetry) Record(ctx context.Context, report *outcome.Report) {
	t.count(ctx, report)
	span := trace.SpanFromContext(ctx)
	if span.IsRecording() {
		span.SetAttributes(attributes(report)...)
	}
	t.print(ctx, report, span.SpanContext())
	if t.onReport != nil {
		t.onReport(report)
	}
}

// count updates the metrics.
func (t *Telemetry) count(ctx context.Context, report *outcome.Report) {
	l := t.labels.Load()
	route := l.routeName(report.Route)
	result := outcomeKey{route, l.resultWord(report.Result)}
	one := l.route.get(route)
	series := &l.outcome
	switch {
	case report.FromInbox:
		series = &l.fromInbox
	case report.ByOperator:
		series = &l.byOperator
	}
	t.deliveries.Add(ctx, 1, series.get(result).add...)
	if report.Duplicate && report.IsDelivery() {
		t.duplicates.Add(ctx, 1, one.add...)
	}
	if report.Mismatch {
		t.mismatches.Add(ctx, 1, one.add...)
	}
	if report.Slow {
		t.slow.Add(ctx, 1, one.add...)
	}
	if report.Upstream > 0 {
		t.upstream.Record(ctx, report.Upstream.Seconds(), one.record...)
	}
}

// attributes returns the attributes for a delivery's span.
func attributes(report *outcome.Report) []attribute.KeyValue {
	attrs := []attribute.KeyValue{
		attribute.String("oncegate.route", report.Route),
		attribute.String("oncegate.result", string(report.Result)),
	}
	if report.Provider != "" {
		attrs = append(attrs, attribute.String("oncegate.provider", report.Provider))
	}
	if report.Key != "" {
		attrs = append(attrs, attribute.String("oncegate.key", outcome.Cut(report.Key)))
	}
	if report.Attempt > 0 {
		attrs = append(attrs, attribute.Int("oncegate.attempt", report.Attempt))
	}
	if report.SecondRun {
		attrs = append(attrs, attribute.Bool("oncegate.second_run", true))
	}
	if report.Duplicate {
		attrs = append(attrs, attribute.Bool("oncegate.duplicate", true))
	}
	if report.Differs {
		attrs = append(attrs, attribute.Bool("oncegate.differs", true))
	}
	return attrs
}

// print writes the log line.
func (t *Telemetry) print(ctx context.Context, report *outcome.Report, span trace.SpanContext) {
	level := levelOf(report.Result)
	if report.SecondRun || report.Mismatch || report.MissedTurn || report.State == lock.StateUnknown {
		level = max(level, slog.LevelWarn)
	}
	if !t.log.Enabled(ctx, level) {
		return
	}
	var buf [24]slog.Attr
	attrs := append(buf[:0], slog.String("route", report.Route), slog.String("result", string(report.Result)))
	text := func(name, value string) {
		if value != "" {
			attrs = append(attrs, slog.String(name, value))
		}
	}
	flag := func(name string, value bool) {
		if value {
			attrs = append(attrs, slog.Bool(name, true))
		}
	}
	number := func(name string, value int) {
		if value != 0 {
			attrs = append(attrs, slog.Int(name, value))
		}
	}
	// Log whole microseconds, because the JSON handler allocates for each float.
	took := func(name string, d time.Duration) {
		if d > 0 {
			attrs = append(attrs, slog.Int64(name, d.Microseconds()))
		}
	}
	number("status", report.Status)
	text("key", outcome.Cut(report.Key))
	number("attempt", report.Attempt)
	if report.State != lock.StateNone {
		text("state", report.State.String())
	}
	if agent := report.Agent; agent != nil {
		text("agent", string(agent.Result))
		text("steps", agent.Steps.String())
		text("exception", agent.Exception.String())
	}
	text("provider", report.Provider)
	if report.Scope != report.Route {
		text("scope", report.Scope)
	}
	flag("duplicate", report.Duplicate)
	if report.Age > 0 {
		attrs = append(attrs, slog.Int64("age_s", int64(report.Age/time.Second)))
	}
	flag("second_run", report.SecondRun)
	flag("differs", report.Differs)
	flag("mismatch", report.Mismatch)
	number("repeats", report.Repeats)
	number("left_out", report.LeftOut)
	flag("missed_turn", report.MissedTurn)
	flag("slow", report.Slow)
	flag("stub", report.Stub)
	took("total_us", report.Total)
	took("waited_us", report.Waited)
	took("claim_us", report.Claim)
	took("upstream_us", report.Upstream)
	took("settle_us", report.Settle)
	if report.Result.ReachedUnclaimed() {
		attrs = append(attrs, slog.Bool("verified", report.Verified))
	}
	text("would_reject", string(report.Rejection))
	text("error", string(report.Error))
	text("detail", outcome.CutDetail(report.Detail))
	if span.IsValid() {
		text("trace_id", span.TraceID().String())
	}
	t.log.LogAttrs(ctx, level, "delivery", attrs...)
}

// levelOf returns the log level for a result. Results that may need an operator are
// warnings.
func levelOf(r outcome.Result) slog.Level {
	switch r {
	case outcome.Held, outcome.Unreached, outcome.Unknown, outcome.Mismatch, outcome.Unavailable, outcome.Overload, outcome.Unread:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

// other replaces unknown label values, as in OpenTelemetry's semantic conventions.
const other = "_OTHER"

// bounded returns e if it is a known class, or else _OTHER.
func bounded(e outcome.ErrorClass) outcome.ErrorClass {
	switch e {
	case outcome.ErrorNone, outcome.ErrorRefused, outcome.ErrorDNS, outcome.ErrorTLS, outcome.ErrorTimeout, outcome.ErrorBroken,
		outcome.ErrorUpgraded, outcome.ErrorCanceled, outcome.ErrorStore, outcome.ErrorRequest, outcome.ErrorAgent:
		return e
	}
	return other
}
