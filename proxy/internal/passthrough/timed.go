package passthrough

import (
	"context"
	"net/http"

	"oncegate/engine/problem"
	"oncegate/telemetry"
	"oncegate/transport/forward"
)

// Timed returns an app whose exchanges are timed and traced.
func Timed(tel *telemetry.Telemetry, app forward.Streamer) forward.Streamer {
	return &timedApp{tel, app}
}

type timedApp struct {
	tel *telemetry.Telemetry
	app forward.Streamer
}

func (t *timedApp) Stream(ctx context.Context, r *forward.StreamRequest) (*http.Response, error) {
	ctx, span := t.tel.StartClient(ctx, "", r.Method, 0)
	span.Inject(r.Header)
	resp, err := t.app.Stream(ctx, r)
	status := 0
	if err == nil {
		status = resp.StatusCode
	}
	span.End(ctx, status, problem.ClassOf(err))
	return resp, err
}
