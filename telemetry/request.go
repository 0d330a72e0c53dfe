package telemetry

import (
	"context"
	"net"
	"net/http"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"oncegate/telemetry/outcome"
)

// A Request is the span of an incoming or outgoing HTTP request. Call End exactly once.
type Request struct {
	span trace.Span // nil if tracing is off
	// failure is the lowest status that counts as an error: 500 for a server and 400 for a
	// client.
	failure int
}

// StartServer starts tracing an incoming request. route is empty for pass-through requests. If
// tracing is on, the returned context contains a new root span that links to the sender's
// traceparent. r is not modified.
func (t *Telemetry) StartServer(ctx context.Context, r *http.Request, route string) (context.Context, Request) {
	if t.tracer == nil {
		return ctx, Request{}
	}
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	method := boundMethod(r.Method)
	attrs := []attribute.KeyValue{
		semconv.HTTPRequestMethodKey.String(method),
		semconv.URLScheme(scheme),
		semconv.NetworkProtocolVersion(protocol(r)),
	}
	name := spanName(method)
	if known, ok := t.labels.Load().routes[route]; ok {
		name += " " + known.Path
		attrs = append(attrs, semconv.HTTPRoute(known.Path), semconv.URLPath(known.Path), attribute.String("oncegate.route", route))
	}
	ctx, span := t.tracer.Start(ctx, name,
		trace.WithNewRoot(), trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(attrs...),
		trace.WithLinks(senderLinks(r.Header)...))
	return ctx, Request{span: span, failure: 500}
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

// StartClient starts tracing a request to the app. attempt is 0 if there is no claim. If
// tracing is on, the returned context contains the client span.
func (t *Telemetry) StartClient(ctx context.Context, route, method string, attempt int) (context.Context, Request) {
	if t.tracer == nil {
		return ctx, Request{}
	}
	method = boundMethod(method)
	attrs := append(t.labels.Load().upstreamOf(route).attributes(), semconv.HTTPRequestMethodKey.String(method))
	if attempt > 0 {
		attrs = append(attrs, attribute.Int("oncegate.attempt", attempt))
	}
	ctx, span := t.tracer.Start(ctx, spanName(method),
		trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attrs...))
	return ctx, Request{span: span, failure: 400}
}

// Inject sets the traceparent header to req's span and removes the sender's tracestate. It
// does nothing if tracing is off.
func (req Request) Inject(h http.Header) {
	if req.span == nil {
		return
	}
	h.Del("Tracestate")
	ctx := trace.ContextWithSpan(context.Background(), req.span)
	propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(h))
}

// End ends the request's span. status is 0 if there was no response.
func (req Request) End(status int, class outcome.ErrorClass) {
	if req.span == nil {
		return
	}
	if status != 0 {
		req.span.SetAttributes(semconv.HTTPResponseStatusCode(status))
	}
	switch {
	case class != outcome.ErrorNone:
		class = bounded(class)
		req.span.SetAttributes(semconv.ErrorTypeKey.String(string(class)))
		req.span.SetStatus(codes.Error, string(class))
	case status >= req.failure:
		req.span.SetAttributes(semconv.ErrorTypeKey.String(strconv.Itoa(status)))
		req.span.SetStatus(codes.Error, "")
	}
	req.span.End()
}

// boundMethod returns m if RFC 9110 or RFC 5789 defines it, or else _OTHER, as the semantic
// conventions require. Methods are case-sensitive.
func boundMethod(m string) string {
	switch m {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
		http.MethodDelete, http.MethodConnect, http.MethodOptions, http.MethodTrace:
		return m
	}
	return other
}

// attributes returns the standard attributes for the app's address.
func (u Upstream) attributes() []attribute.KeyValue {
	host, port, err := net.SplitHostPort(u.Address)
	if err != nil {
		return []attribute.KeyValue{semconv.ServerAddress(u.Address), semconv.URLScheme(u.Scheme)}
	}
	number, _ := strconv.Atoi(port) // 0 if the port is a name
	return []attribute.KeyValue{semconv.ServerAddress(host), semconv.ServerPort(number), semconv.URLScheme(u.Scheme)}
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
