package server

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"oncegate/config"
	"oncegate/telemetry/fleet"
)

func TestAppCheckNoticesFailureAndRecoveryWithoutTraffic(t *testing.T) {
	var status, requests atomic.Int64
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(int(status.Load()))
	}))
	defer web.Close()
	c := &config.Config{Routes: []*config.Route{{Name: "stripe", Upstream: config.Upstream{Scheme: "http", Address: web.Listener.Addr().String()}}}}
	signals := map[string]fleet.Signals{}
	var checker appChecker
	want := func(failed bool, totalRequests int64) {
		t.Helper()
		checker.check(t.Context(), c, c.Routes, signals, false)
		if got := checker.failures()["stripe"]; got.Failed() != failed || requests.Load() != totalRequests {
			t.Fatalf("check = %+v after %d requests, want failed = %v after %d", got, requests.Load(), failed, totalRequests)
		}
	}
	want(false, 0)
	status.Store(http.StatusBadGateway)
	signals["stripe"] = fleet.Signals{Gateway: fleet.NewCheck("Bad Gateway")}
	want(true, 1)
	status.Store(http.StatusNotFound)
	want(false, 2)
	want(false, 2)
	c.Routes[0].Upstream.Address = "127.0.0.1:1"
	want(true, 2)
}

func TestUnavailablePagesFailOnlyRouteWhoseDeliveryFailed(t *testing.T) {
	// A 503 can come from maintenance mode, from which the other route may be exempt.
	for status, otherFails := range map[int]bool{http.StatusServiceUnavailable: false, http.StatusBadGateway: true} {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(web.Close)
		app := config.Upstream{Scheme: "http", Address: web.Listener.Addr().String()}
		c := &config.Config{Routes: []*config.Route{{Name: "stripe", Upstream: app}, {Name: "github", Upstream: app}}}
		var checker appChecker
		checker.check(t.Context(), c, c.Routes, map[string]fleet.Signals{"stripe": {Gateway: fleet.NewCheck(http.StatusText(status))}}, false)
		if got := checker.failures(); !got["stripe"].Failed() || got["github"].Failed() != otherFails {
			t.Errorf("after status %d, failures = %+v", status, got)
		}
	}
}
