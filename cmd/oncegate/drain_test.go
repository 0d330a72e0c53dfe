package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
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
	f.waitUnready(t)
	for name := range requests {
		if !closesAfterResponse(name) {
			t.Errorf("%s: no Connection: close during shutdown", name)
			continue
		}
		conns[name].WantClosed(t)
	}
}

// A slow worker must not cause an outage, because some providers never retry.
func TestShutdownKeepsServingWhileTheInboxFinishes(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := newFixture(t)
	text := f.configText(app.URL, "drain_timeout: 10m")
	direct := "  direct: {path: /direct, verify: none, key: {json: /id}}\n"
	writeFile(t, f.file, strings.Replace(text, "provider: stripe", "provider: stripe, mode: inbox", 1)+direct)
	f.start(t)
	<-f.deliverAsync(t, "evt_1")
	<-app.arrived

	f.signal(t, syscall.SIGTERM)
	f.waitUnready(t)
	for i := range 50 { // the first few could arrive before shutdown has begun to wait
		if resp := <-f.deliverAsync(t, fmt.Sprint("late_", i)); !resp.OK() {
			t.Fatalf("delivery %d during shutdown = %+v, want a 2xx", i, resp)
		}
	}
	// A closing Gate would reject this delivery, and a load balancer would not try another replica.
	sendUntilArrived(t, app.arrived, func() *http.Request {
		req, _ := http.NewRequest(http.MethodPost, "http://"+f.url+"/direct", strings.NewReader(`{"id":"1"}`))
		req.Header.Set("Content-Type", "application/json")
		return req
	})
	close(app.release)
	f.waitExit(t)
	for event, want := range map[string]lock.State{"evt_1": lock.StateDone, "late_49": lock.StateAccepted} {
		if got := f.readClaim(t, event).State; got != want {
			t.Errorf("%s is %s, want %s", event, got, want)
		}
	}
}

func TestDrainDeadlineEndsAnInboxAttempt(t *testing.T) {
	t.Parallel()
	app, f := newSlowApp(t), newFixture(t)
	text := f.configText(app.URL, "drain_timeout: 300ms")
	writeFile(t, f.file, strings.Replace(text, "provider: stripe", "provider: stripe, mode: inbox", 1))
	f.start(t)
	<-f.deliverAsync(t, "evt_1")
	<-app.arrived

	f.signal(t, syscall.SIGTERM)
	f.waitExit(t)
	if got := f.readClaim(t, "evt_1").State; got != lock.StateUnknown {
		t.Errorf("evt_1 is %s, want %s", got, lock.StateUnknown)
	}
}

// waitUnready waits until shutdown has begun.
func (f *fixture) waitUnready(t *testing.T) {
	t.Helper()
	testenv.Eventually(t, "/readyz to fail", func() bool {
		status, _ := f.probe(t, "/readyz")
		return status == http.StatusServiceUnavailable
	})
}
