package telemetry

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"
)

// ErrLevel means that a log level is not debug, info, warn or error.
var ErrLevel = errors.New("invalid log level")

// ParseLevel returns the named level. An empty name means info.
func ParseLevel(name string) (slog.Level, error) {
	switch name {
	case "debug":
		return slog.LevelDebug, nil
	case "", "info":
		return slog.LevelInfo, nil
	case "warn":
		return slog.LevelWarn, nil
	case "error":
		return slog.LevelError, nil
	}
	return 0, fmt.Errorf("%w: %q; use debug, info, warn or error", ErrLevel, name)
}

// NewTextLogger returns a logger that writes human-readable lines to w, one per Write call.
// Unprintable characters are escaped.
func NewTextLogger(w io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && a.Key == slog.TimeKey {
			return slog.String(slog.TimeKey, a.Value.Time().Format(time.TimeOnly))
		}
		return a
	}}))
}

// NewLogger returns a logger that writes JSON lines to w, one per Write call.
func NewLogger(w io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level}))
}
