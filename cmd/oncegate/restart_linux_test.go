package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// serveUnderSystemd is like serveProcess, with a socket in place of systemd. The listeners that
// oncegate sends to that socket stay open, so new connections wait as they do during a restart.
func serveUnderSystemd(t *testing.T, app, more string) *fixture {
	t.Helper()
	path := filepath.Join(testenv.Dir(t), "notify")
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { systemd.Close() })

	f := newFixture(t)
	f.env = append(os.Environ(), "NOTIFY_SOCKET="+path)
	writeFile(t, f.file, f.configText(app, "termination_grace_period: 1h\n"+more))
	f.start(t)
	return f
}

// If these deliveries had to wait, their senders would give up and send second copies.
func TestRestartKeepsServingWhileASlowRequestEnds(t *testing.T) {
	t.Parallel()
	slow := newSlowApp(t)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.Header.Get("Oncegate-Event"), "evt_slow") {
			slow.Config.Handler.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(app.Close)
	f := serveUnderSystemd(t, app.URL, "drain_timeout: 10m")
	delivery := f.deliverAsync(t, "evt_slow")
	<-slow.arrived

	f.signal(t, syscall.SIGTERM)
	f.waitUnready(t)
	for i := range 50 { // the first few could arrive before shutdown has begun to wait
		if resp := <-f.deliverAsync(t, fmt.Sprint("late_", i)); resp.Result != "fresh" {
			t.Fatalf("delivery %d during shutdown = %+v, want fresh", i, resp)
		}
	}
	close(slow.release)
	if resp := <-delivery; resp.Result != "fresh" {
		t.Errorf("the slow delivery = %+v, want fresh", resp)
	}
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code %d, want %d", code, exitOK)
	}
}

// A request that starts at the end of the wait must still get all of drain_timeout.
func TestRestartStartsDrainTimeoutAfterWaitingForHalfOfIt(t *testing.T) {
	t.Parallel()
	const drainTimeout = 2 * time.Second
	app := newSlowApp(t)
	f := serveUnderSystemd(t, app.URL, "drain_timeout: "+drainTimeout.String())
	delivery := f.deliverAsync(t, "evt_1")
	<-app.arrived

	stopped := time.Now()
	f.signal(t, syscall.SIGTERM)
	<-delivery
	if got, want := time.Since(stopped), drainTimeout/2+drainTimeout; got < want {
		t.Errorf("the request was cut off after %s, want at least %s", got, want)
	}
	f.waitExit(t)
	if got := f.readClaim(t, "evt_1").State; got != lock.StateUnknown {
		t.Errorf("evt_1 is %s, want %s", got, lock.StateUnknown)
	}
}
