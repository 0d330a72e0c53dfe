package proxy_test

import (
	"context"
	"log/slog"
	"net/http"
	"testing"

	"oncegate/proxy"
)

// serveBacklog replaces the fixture's server with one that has just restarted. It serves each
// request as if its client had already left.
func (f *fixture) serveBacklog() {
	restarted := proxy.New(proxy.Options{Engine: f.engine, Log: slog.New(slog.DiscardHandler), Backlog: true})
	f.t.Cleanup(restarted.Close)
	f.front.Close()
	f.front = proxy.StartServer(f.t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		ctx, cancel := context.WithCancel(req.Context())
		cancel()
		restarted.ServeHTTP(w, req.WithContext(ctx))
	}), f.log)
}

func TestBacklogRunsWithoutItsSenders(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "observe", "off"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: "+mode))
			f.serveBacklog()
			f.send(f.acme(`{"id":"evt_1"}`))
			f.wantHits(1)
		})
	}
}
