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

var errExporter = errors.New("the one exporter is otlp, with the protocols " + overHTTP + " and " + overGRPC)

// otlpProtocol returns what the environment names for a signal; nothing where it names another
// exporter. The exporters read the rest themselves: https://opentelemetry.io/docs/specs/otel/protocol/exporter/.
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
