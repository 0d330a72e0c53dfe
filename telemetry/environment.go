package telemetry

import (
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-logr/logr"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// batching returns the span batching options from the OTEL_BSP_* variables. The SDK does not
// validate them: a negative queue size panics, and a zero delay causes a busy loop.
func batching(log *slog.Logger) []sdktrace.BatchSpanProcessorOption {
	queue := envInt(log, "OTEL_BSP_MAX_QUEUE_SIZE", sdktrace.DefaultMaxQueueSize, 1<<16)
	batch := envInt(log, "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", sdktrace.DefaultMaxExportBatchSize, 1<<16)
	const day = 24 * 60 * 60 * 1000
	delay := envInt(log, "OTEL_BSP_SCHEDULE_DELAY", sdktrace.DefaultScheduleDelay, day)
	timeout := envInt(log, "OTEL_BSP_EXPORT_TIMEOUT", sdktrace.DefaultExportTimeout, day)
	return []sdktrace.BatchSpanProcessorOption{
		sdktrace.WithMaxQueueSize(queue),
		sdktrace.WithMaxExportBatchSize(min(batch, queue)),
		sdktrace.WithBatchTimeout(time.Duration(delay) * time.Millisecond),
		sdktrace.WithExportTimeout(time.Duration(timeout) * time.Millisecond),
	}
}

// envInt reads an integer between 1 and limit from the environment. It returns the fallback
// if the variable is unset, and also logs a warning if it is invalid.
func envInt(log *slog.Logger, name string, fallback, limit int) int {
	text := strings.TrimSpace(os.Getenv(name))
	if text == "" {
		return fallback
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > limit {
		log.Warn("ignoring invalid environment variable", "name", name, "min", 1, "max", limit, "using", fallback)
		return fallback
	}
	return n
}

// An sdkLog receives the SDK's errors about environment variables. It drops the variable's
// value, which may contain the collector's credentials. By default, the SDK would print that
// value to standard error.
type sdkLog struct{ handle func(error) }

func (l sdkLog) Init(logr.RuntimeInfo) {}

func (l sdkLog) Enabled(int) bool { return false }

func (l sdkLog) Info(int, string, ...any) {}

func (l sdkLog) Error(_ error, doing string, _ ...any) {
	l.handle(fmt.Errorf("invalid OTEL_* variable: %s", doing))
}

func (l sdkLog) WithValues(...any) logr.LogSink { return l }

func (l sdkLog) WithName(string) logr.LogSink { return l }
