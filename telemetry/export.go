package telemetry

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"

	"oncegate/telemetry/outcome"
)

// exportEnabled reports whether the environment enables exporting of "TRACES" or "METRICS".
// OpenTelemetry's default is to export to localhost, but oncegate exports only if an
// exporter or an endpoint is set.
func exportEnabled(signal string) bool {
	if strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") {
		return false
	}
	if exporter := os.Getenv("OTEL_" + signal + "_EXPORTER"); exporter != "" {
		return exporter != "none"
	}
	return os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT") != "" || os.Getenv("OTEL_EXPORTER_OTLP_"+signal+"_ENDPOINT") != ""
}

// spanExporter returns the configured trace exporter, or nil.
func (t *Telemetry) spanExporter(ctx context.Context) sdktrace.SpanExporter {
	if !exportEnabled("TRACES") {
		return nil
	}
	e, err := newSpanExporter(ctx)
	if err != nil {
		t.log.Warn("cannot export traces; check OTEL_TRACES_EXPORTER and OTEL_EXPORTER_OTLP_*", "error", outcome.Cut(err.Error()))
		return nil
	}
	return e
}

// metricReader returns a reader for the configured metrics exporter, or nil.
func (t *Telemetry) metricReader(ctx context.Context) sdkmetric.Reader {
	if !exportEnabled("METRICS") {
		return nil
	}
	e, err := newMetricExporter(ctx)
	if err != nil {
		t.log.Warn("cannot export metrics; check OTEL_METRICS_EXPORTER and OTEL_EXPORTER_OTLP_*", "error", outcome.Cut(err.Error()))
		return nil
	}
	return sdkmetric.NewPeriodicReader(e)
}

// newTracerProvider returns a provider that exports in the background and drops spans when
// its queue is full.
func (t *Telemetry) newTracerProvider(e sdktrace.SpanExporter, res *resource.Resource) *sdktrace.TracerProvider {
	return sdktrace.NewTracerProvider(sdktrace.WithBatcher(e, batching(t.log)...), sdktrace.WithResource(res))
}

// newResource describes this process. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take
// precedence. The instance ID is random, so that replicas do not overwrite each other's
// data.
func newResource(ctx context.Context, version string) *resource.Resource {
	own := []resource.Option{
		resource.WithTelemetrySDK(),
		resource.WithAttributes(
			semconv.ServiceName("oncegate"),
			semconv.ServiceVersion(version),
			semconv.ServiceInstanceID(rand.Text()),
		),
	}
	res, err := resource.New(ctx, append(own, resource.WithFromEnv())...)
	if err != nil {
		// Some attributes in the environment were invalid. Use the others.
		otel.Handle(err)
	}
	return res
}

// handleErrors sends OpenTelemetry's errors to the log, at most once per minute.
func (t *Telemetry) handleErrors() {
	h := &errorHandler{log: t.log}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(h.handle))
	otel.SetLogger(logr.New(sdkLog{h.handle}))
}

type errorHandler struct {
	log *slog.Logger

	mu         sync.Mutex // guards the fields below
	last       time.Time
	suppressed int
}

func (h *errorHandler) handle(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.last.IsZero() && time.Since(h.last) < time.Minute {
		h.suppressed++
		return
	}
	h.log.Warn("telemetry export failed", "error", outcome.Cut(err.Error()), "suppressed", h.suppressed)
	h.last = time.Now()
	h.suppressed = 0
}

const overHTTP, overGRPC = "http/protobuf", "grpc"

var errExporter = errors.New("only the otlp exporter is supported, with the protocols " + overHTTP + " and " + overGRPC)

// otlpProtocol returns the OTLP protocol configured for a signal, or "" if another exporter
// is configured. The exporters read the other variables themselves. See
// https://opentelemetry.io/docs/specs/otel/protocol/exporter/.
func otlpProtocol(signal string) string {
	if cmp.Or(os.Getenv("OTEL_"+signal+"_EXPORTER"), "otlp") != "otlp" {
		return ""
	}
	return cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_"+signal+"_PROTOCOL"), os.Getenv("OTEL_EXPORTER_OTLP_PROTOCOL"), overHTTP)
}

func newSpanExporter(ctx context.Context) (sdktrace.SpanExporter, error) {
	switch otlpProtocol("TRACES") {
	case overHTTP:
		return otlptracehttp.New(ctx)
	case overGRPC:
		return otlptracegrpc.New(ctx)
	}
	return nil, errExporter
}

func newMetricExporter(ctx context.Context) (sdkmetric.Exporter, error) {
	switch otlpProtocol("METRICS") {
	case overHTTP:
		return otlpmetrichttp.New(ctx)
	case overGRPC:
		return otlpmetricgrpc.New(ctx)
	}
	return nil, errExporter
}
