package telemetry

import (
	"log/slog"

	"oncegate/telemetry/outcome"
)

// levelOf is the log level of a delivery that ended so: a warning where a person
// may have to do something, or would want to know.
func levelOf(r outcome.Result) slog.Level {
	switch r {
	case outcome.Held, outcome.Unreached, outcome.Unknown, outcome.Mismatch, outcome.Unavailable, outcome.Overload, outcome.Unread:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

// other stands for every value outside a closed set, as in OpenTelemetry's
// semantic conventions.
const other = "_OTHER"

// bounded returns e, or _OTHER where e is no known class.
func bounded(e outcome.ErrorClass) outcome.ErrorClass {
	switch e {
	case outcome.ErrorNone, outcome.ErrorRefused, outcome.ErrorDNS, outcome.ErrorTLS, outcome.ErrorTimeout, outcome.ErrorBroken,
		outcome.ErrorUpgraded, outcome.ErrorCanceled, outcome.ErrorStore, outcome.ErrorRequest:
		return e
	}
	return other
}
