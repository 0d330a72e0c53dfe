package httpserver

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// startHealth serves on a free port; stop waits until Serve has returned.
func startHealth(t *testing.T, store func() StoreState) (h *Health, url string, stop func()) {
	t.Helper()
	h = NewHealth(HealthOptions{
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if _, err := io.WriteString(w, "oncegate_in_flight 1000\n"); err != nil {
				t.Error(err)
			}
		}),
		Store: store, Ready: func() bool { return true }, Version: "1.2.3", Log: slog.New(slog.DiscardHandler),
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- h.Serve(l) }()
	stop = sync.OnceFunc(func() {
		if err := h.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return h, "http://" + l.Addr().String(), stop
}

func checkHealth(t *testing.T, method, url string) (int, string) {
	t.Helper()
	q, err := http.NewRequest(method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(b)
}

func TestHealthPhases(t *testing.T) {
	h, url, _ := startHealth(t, func() StoreState { return StoreUnchecked })
	check := func(want int, status string) {
		t.Helper()
		code, body := checkHealth(t, "GET", url+"/readyz")
		var fields map[string]string
		if err := json.Unmarshal([]byte(body), &fields); err != nil {
			t.Fatal(err)
		}
		if code != want {
			t.Errorf("readyz: HTTP status = %v, want %v", code, want)
		}
		for name, value := range map[string]string{"status": status, "store": "unchecked", "version": "1.2.3"} {
			if fields[name] != value {
				t.Errorf("readyz: %s = %q, want %q", name, fields[name], value)
			}
		}
		if code, body := checkHealth(t, "GET", url+"/livez"); code != 200 || !strings.Contains(body, `"live"`) {
			t.Errorf("livez: %d %s", code, body)
		}
	}
	check(503, "starting")
	h.Ready()
	check(200, "ready")
	h.Drain()
	t.Run("not ready after SIGTERM, and alive", func(t *testing.T) {
		check(503, "draining")
		h.Ready()
		check(503, "draining")
	})
}

func TestHealthStoreOutage(t *testing.T) {
	var state atomic.Value
	state.Store(StoreUnreachable)
	h, url, _ := startHealth(t, func() StoreState { return state.Load().(StoreState) })
	h.Ready()
	t.Run("a store outage does not fail the checks", func(t *testing.T) {
		code, body := checkHealth(t, "GET", url+"/readyz")
		if code != 200 || !strings.Contains(body, `"store":"unreachable"`) {
			t.Errorf("readyz = %d %s, want 200 and an unreachable store", code, body)
		}
		if code, _ := checkHealth(t, "GET", url+"/livez"); code != 200 {
			t.Errorf("livez: %d", code)
		}
		state.Store(StoreReachable)
		if _, body := checkHealth(t, "GET", url+"/readyz"); !strings.Contains(body, `"store":"reachable"`) {
			t.Errorf("readyz = %s, want a reachable store", body)
		}
	})
}

func TestHealthStoreNeverReached(t *testing.T) {
	var reached atomic.Bool
	h := NewHealth(HealthOptions{
		Store: func() StoreState { return StoreUnreachable }, Ready: reached.Load, Metrics: http.NotFoundHandler(), Log: slog.New(slog.DiscardHandler),
	})
	h.Ready()
	check := func(path string, want int, phase string) {
		t.Helper()
		resp := httptest.NewRecorder()
		h.http.Handler.ServeHTTP(resp, httptest.NewRequest("GET", path, nil))
		if resp.Code != want || !strings.Contains(resp.Body.String(), phase) {
			t.Errorf("%s = %d %s, want %d and %q", path, resp.Code, resp.Body, want, phase)
		}
	}
	t.Run("not ready until the store was reached once", func(t *testing.T) {
		check("/readyz", 503, `"starting"`)
		check("/livez", 200, `"live"`)
		reached.Store(true)
		check("/readyz", 200, `"ready"`)
		h.Drain()
		check("/readyz", 503, `"draining"`)
	})
}

func TestOnlyHealthEndpointsAreServed(t *testing.T) {
	_, url, _ := startHealth(t, func() StoreState { return StoreReachable })
	for _, c := range []struct {
		method, path string
		want         int
	}{
		{"GET", "/metrics", 200}, {"HEAD", "/livez", 200}, {"POST", "/livez", 405}, {"PUT", "/metrics", 405},
		{"GET", "/", 404}, {"GET", "/livez/x", 404}, {"GET", "/stripe/webhook", 404}, {"GET", "/debug/pprof/", 404},
	} {
		if code, _ := checkHealth(t, c.method, url+c.path); code != c.want {
			t.Errorf("%s %s: %d, want %d", c.method, c.path, code, c.want)
		}
	}
}

func TestShutdownEndsServe(t *testing.T) {
	_, url, stop := startHealth(t, func() StoreState { return StoreReachable })
	stop()
	if c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://")); err == nil {
		c.Close()
		t.Error("the server is still listening")
	}
}
