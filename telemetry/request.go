package telemetry

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"oncegate/telemetry/outcome"
)

// A Request measures an incoming or outgoing HTTP request. Call End exactly once.
type Request struct {
	t     *Telemetry
	span  trace.Span // nil if tracing is off
	key   requestKey
	start time.Time
	into  metric.Float64Histogram
	kind  trace.SpanKind
}

// StartServer starts measuring an incoming request. route is empty for pass-through
// requests. If tracing is on, the returned context contains a new root span that links to
// the sender's traceparent. r is not modified.
func (t *Telemetry) StartServer(ctx context.Context, r *http.Request, route string) (context.Context, Request) {
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	q := Request{
		t: t, start: time.Now(), into: t.server, kind: trace.SpanKindServer,
		key: t.labels.Load().bound(requestKey{route: route, method: r.Method, scheme: scheme}),
	}
	if t.tracer == nil {
		return ctx, q
	}
	attrs := []attribute.KeyValue{
		semconv.HTTPRequestMethodKey.String(q.key.method),
		semconv.URLScheme(scheme),
		semconv.NetworkProtocolVersion(protocol(r)),
	}
	name := spanName(q.key.method)
	if known, ok := t.labels.Load().routes[route]; ok {
		name += " " + known.Path
		attrs = append(attrs, semconv.HTTPRoute(known.Path), semconv.URLPath(known.Path), attribute.String("oncegate.route", route))
	}
	ctx, q.span = t.tracer.Start(ctx, name,
		trace.WithNewRoot(), trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(attrs...),
		trace.WithLinks(senderLinks(r.Header)...))
	return ctx, q
}

// senderLinks returns a link to the sender's trace. It drops the tracestate, which is
// untrusted free text.
func senderLinks(h http.Header) []trace.Link {
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.HeaderCarrier(h))
	sc := trace.SpanContextFromContext(ctx)
	if !sc.IsValid() {
		return nil
	}
	return []trace.Link{{SpanContext: sc.WithTraceState(trace.TraceState{})}}
}

// StartClient starts measuring a request to the app. attempt is 0 if there is no claim. If
// tracing is on, the returned context contains the client span.
func (t *Telemetry) StartClient(ctx context.Context, route, method string, attempt int) (context.Context, Request) {
	l := t.labels.Load()
	q := Request{
		t: t, start: time.Now(), into: t.client, kind: trace.SpanKindClient,
		key: l.bound(requestKey{route: route, method: method}),
	}
	if t.tracer == nil {
		return ctx, q
	}
	attrs := append(l.upstreamOf(route).attributes(), semconv.HTTPRequestMethodKey.String(q.key.method))
	if attempt > 0 {
		attrs = append(attrs, attribute.Int("oncegate.attempt", attempt))
	}
	ctx, q.span = t.tracer.Start(ctx, spanName(q.key.method),
		trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attrs...))
	return ctx, q
}

// Inject sets the traceparent header to q's span and removes the sender's tracestate. It
// does nothing if tracing is off.
func (q Request) Inject(h http.Header) {
	if q.span == nil {
		return
	}
	h.Del("Tracestate")
	ctx := trace.ContextWithSpan(context.Background(), q.span)
	propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(h))
}

// End records the request's duration and ends its span. status is 0 if there was no
// response.
func (q Request) End(ctx context.Context, status int, class outcome.ErrorClass) {
	l := q.t.labels.Load()
	q.key.status, q.key.err = status, class
	q.key = l.bound(q.key)
	set, failure := l.server.get, 500
	if q.kind == trace.SpanKindClient {
		set, failure = l.client.get, 400
	}
	q.into.Record(ctx, time.Since(q.start).Seconds(), set(q.key).record...)
	if q.span == nil {
		return
	}
	q.span.SetAttributes(resultAttrs(q.key, failure)...)
	if class != outcome.ErrorNone || status >= failure {
		q.span.SetStatus(codes.Error, string(q.key.err))
	}
	q.span.End()
}

// spanName returns the method, or "HTTP" for an unknown one, as the semantic conventions
// require.
func spanName(method string) string {
	if method == other {
		return "HTTP"
	}
	return method
}

// protocol returns the HTTP version, such as "1.1" or "2".
func protocol(r *http.Request) string {
	if r.ProtoMinor == 0 && r.ProtoMajor > 1 {
		return strconv.Itoa(r.ProtoMajor)
	}
	return strconv.Itoa(r.ProtoMajor) + "." + strconv.Itoa(r.ProtoMinor)
}

// WithSpanOf returns ctx with the span from other, if it has one.
func WithSpanOf(ctx, other context.Context) context.Context {
	if span := trace.SpanFromContext(other); span.SpanContext().IsValid() {
		return trace.ContextWithSpan(ctx, span)
	}
	return ctx
}
