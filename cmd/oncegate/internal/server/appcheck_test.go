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
		checker.check(t.Context(), c, c.Routes, signals)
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
