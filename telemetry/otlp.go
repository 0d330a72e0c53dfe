package telemetry

import (
	"cmp"
	"context"
	"errors"
	"os"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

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
