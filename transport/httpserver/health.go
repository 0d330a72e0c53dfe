package httpserver

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"
)

// A StoreState is the last known state of the store.
type StoreState string

// Store states reported by /readyz.
const (
	StoreReachable   StoreState = "reachable"
	StoreUnreachable StoreState = "unreachable"
	StoreUnchecked   StoreState = "unchecked" // the store has not been queried yet
)

// HealthOptions configures a Health server. All fields except Version are required.
type HealthOptions struct {
	Metrics http.Handler
	// Store returns the last known state of the store. It must not block.
	Store func() StoreState
	// Ready reports whether the dependencies that the process waits for at startup, such as the
	// store, have responded. It must not block.
	Ready   func() bool
	Version string
	Log     *slog.Logger
}

// Health serves health checks and metrics on a separate listener, without authentication.
// It is safe for concurrent use.
//
//	GET /livez    always 200
//	GET /readyz   200 between Ready and Drain if HealthOptions.Ready is true, otherwise 503
//	GET /metrics  Prometheus metrics
//
// The listener shares no limits with the public listener and never queries the store, so it
// responds even under overload.
//
// A store outage does not fail the checks. Restarting or removing every replica would also
// stop the traffic that does not need the store. Instead, /readyz reports the outage in its
// body:
//
//	{"status":"ready","store":"unreachable","version":"1.2.3"}
type Health struct {
	http  http.Server
	phase atomic.Value // starting, ready or draining
	o     HealthOptions
}

// Process states reported by /readyz.
const (
	starting = "starting"
	ready    = "ready"
	draining = "draining"
)

// NewHealth returns a server that is not ready yet.
func NewHealth(o HealthOptions) *Health {
	h := &Health{o: o}
	h.phase.Store(starting)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", h.live)
	mux.HandleFunc("GET /readyz", h.ready)
	mux.Handle("GET /metrics", o.Metrics)
	h.http = http.Server{
		Handler:           mux,
		ReadTimeout:       5 * time.Second,
		ReadHeaderTimeout: 5 * time.Second,
		WriteTimeout:      10 * time.Second,
		IdleTimeout:       30 * time.Second,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
	}
	return h
}

const maxHealthConnections = 256 // about 4 MB

// Serve serves requests on l. It returns nil after Shutdown.
func (h *Health) Serve(l net.Listener) error {
	if err := h.http.Serve(netutil.LimitListener(l, maxHealthConnections)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Shutdown stops the server. Call it last, so that health checks work while traffic drains.
func (h *Health) Shutdown(ctx context.Context) error { return h.http.Shutdown(ctx) }

// Ready records that the public listener is up. It has no effect after Drain.
func (h *Health) Ready() { h.phase.CompareAndSwap(starting, ready) }

// Drain makes /readyz fail because the process is shutting down.
func (h *Health) Drain() { h.phase.Store(draining) }

func (h *Health) live(w http.ResponseWriter, _ *http.Request) {
	h.respond(w, http.StatusOK, map[string]string{"status": "live", "version": h.o.Version})
}

func (h *Health) ready(w http.ResponseWriter, _ *http.Request) {
	phase := h.phase.Load().(string)
	if phase == ready && !h.o.Ready() {
		phase = starting
	}
	status := http.StatusOK
	if phase != ready {
		status = http.StatusServiceUnavailable
	}
	h.respond(w, status, map[string]string{"status": phase, "store": string(h.o.Store()), "version": h.o.Version})
}

func (h *Health) respond(w http.ResponseWriter, status int, body map[string]string) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		h.o.Log.Debug("could not write health check response", "error", err)
	}
}
