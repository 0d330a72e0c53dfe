package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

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

// stopDuringUpload sends a delivery without its last byte, and then starts a shutdown. It returns
// when the listener has closed. finish sends that byte.
func (f *fixture) stopDuringUpload(t *testing.T) (conn *testenv.Client, finish func()) {
	t.Helper()
	var request bytes.Buffer
	if err := signedEvent("evt_1", "1", "whsec_of_these_tests_only")(f.url).Write(&request); err != nil {
		t.Fatal(err)
	}
	conn = testenv.Dial(t, f.url)
	conn.Write(request.Next(request.Len() - 1))
	<-f.deliverAsync(t, "evt_later") // connections are accepted in order

	f.signal(t, syscall.SIGTERM)
	testenv.Eventually(t, "the listener to close", func() bool {
		probe, err := net.Dial("tcp", f.url)
		if err == nil {
			probe.Close()
		}
		return err != nil
	})
	return conn, func() { conn.Write(request.Bytes()) }
}

func TestShutdownRunsADeliveryThatIsStillArriving(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "drain_timeout: 10m")
	conn, finish := f.stopDuringUpload(t)
	finish()
	if resp, body := conn.ReadResponse(t); resp.StatusCode != 200 || resp.Header.Get("Oncegate-Result") != "fresh" {
		t.Errorf("got %d %s, want 200 fresh", resp.StatusCode, body)
	}
}

// The deadline would probably cut such an attempt off, and its event would then be held.
func TestShutdownStartsNoAttemptShortlyBeforeItsDeadline(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "drain_timeout: 4s")
	_, finish := f.stopDuringUpload(t)
	before := len(app.arrived)
	time.Sleep(3500 * time.Millisecond)
	finish()
	f.waitExit(t)
	if len(app.arrived) > before {
		t.Error("the delivery reached the app")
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
