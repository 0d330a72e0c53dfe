package main

import (
	"io"
	"net/http"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// During shutdown, keep-alive connections must end with a "Connection: close" response.
// Closing them while idle could race with a new request.
func TestShutdownClosesKeepAliveConnections(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "drain_delay: 10m") // longer than the test
	requests := map[string]string{
		"pass-through": "GET /page HTTP/1.1\r\nHost: h\r\n\r\n",
		"rejection":    "POST /stripe/webhook HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n",
	}
	conns := map[string]*testenv.Client{}
	closesAfterResponse := func(name string) bool {
		if _, err := io.WriteString(conns[name], requests[name]); err != nil {
			t.Fatal(err)
		}
		response, err := http.ReadResponse(conns[name].Reader, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			t.Fatal(err)
		}
		return response.Close
	}
	for name := range requests {
		conns[name] = testenv.Dial(t, f.url)
		if closesAfterResponse(name) {
			t.Fatalf("%s: the connection was closed before shutdown", name)
		}
	}
	f.signal(t, syscall.SIGTERM)
	for status := 0; status != http.StatusServiceUnavailable; {
		status, _ = f.probe(t, "/readyz")
	}
	for name := range requests {
		if !closesAfterResponse(name) {
			t.Errorf("%s: no Connection: close during shutdown", name)
			continue
		}
		conns[name].WantClosed(t)
	}
}
