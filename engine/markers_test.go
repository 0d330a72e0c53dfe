package engine

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
	"oncegate/transport/forward"
)

// A brokenApp responds to every request with the given HTTP status and no outcome header. A status
// of 0 simulates an unreachable app.
type brokenApp struct {
	forward.App
	status int
}

func (a brokenApp) Forward(context.Context, *forward.Request) (*forward.Response, error) {
	if a.status == 0 {
		return nil, http.ErrServerClosed
	}
	return &forward.Response{Status: a.status, Body: http.NoBody}, nil
}

func TestAgentCheckReportsLastingErrorStatus(t *testing.T) {
	for _, c := range []struct {
		name   string
		status int
		lasts  time.Duration
		want   string
	}{
		{"lasting error", 500, 6 * time.Minute, "status 500"},
		{"brief error", 500, 50 * time.Second, ""},
		{"missing agent", 404, time.Second, "did not respond"},
		{"stopped PHP-FPM", 502, time.Hour, ""},
		{"maintenance mode", 503, time.Hour, ""},
		{"allowlist without oncegate's address", 403, time.Hour, ""},
		{"unreachable app, which is reported separately", 0, time.Hour, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.lasts)
				defer cancel()
				e, r := &Engine{log: slog.New(slog.DiscardHandler)}, &Route{Route: &config.Route{}}
				r.agent = newAgent(&config.Config{}, r.Route, brokenApp{status: c.status})
				var got string
				e.maintainMarkers(ctx, r, nil, func(_, problem string) { got = problem })
				if !strings.Contains(got, c.want) || c.want == "" && got != "" {
					t.Errorf("reported %q, want %q", got, c.want)
				}
			})
		})
	}
}
