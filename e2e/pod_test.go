package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// podTimes contains the timings of a simulated pod.
type podTimes struct {
	lag    time.Duration // how long a terminating pod still receives traffic
	hook   time.Duration // duration of the app's preStop hook
	work   time.Duration // duration of one request
	drains string        // oncegate's drain settings, as YAML
}

// A podApp simulates an app container that shuts down gracefully.
type podApp struct {
	server http.Server
	served chan error
}

// effects counts how often the apps processed each event.
type effects struct{ counts sync.Map }

func (e *effects) add(body string) {
	n, _ := e.counts.LoadOrStore(body, new(atomic.Int64))
	n.(*atomic.Int64).Add(1)
}

// startApp starts an app that sleeps for work on each request.
func startApp(t *testing.T, address string, work time.Duration, runs *effects) *podApp {
	t.Helper()
	l := testenv.Listen(t, address)
	a := &podApp{served: make(chan error, 1)}
	a.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		time.Sleep(work)
		if r.Method == http.MethodPost {
			runs.add(string(body))
		}
		fmt.Fprint(w, "done")
	})
	go func() { a.served <- a.server.Serve(l) }()
	t.Cleanup(func() { a.server.Close() })
	return a
}

func (a *podApp) term(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.WaitLimit)
	defer cancel()
	if err := a.server.Shutdown(ctx); err != nil {
		t.Errorf("the app could not finish: %v", err)
	}
	<-a.served
}

// A podKind describes the sidecar type and the timings of a pod.
type podKind struct {
	name   string
	native bool
	times  podTimes
}

// A testPod is an app and its oncegate.
type testPod struct {
	podKind
	app  *podApp
	gate *harness.Gate
}

// start starts the containers as the kubelet does: a native sidecar must be ready before the
// app starts, while an ordinary container need not be.
func (k podKind) start(t *testing.T, state string, runs *effects) *testPod {
	t.Helper()
	p := &testPod{podKind: k}
	address := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	if !k.native {
		p.app = startApp(t, address, k.times.work, runs)
	}
	p.gate = binary.Serve(t, harness.Config{Upstream: "http://" + address, Top: k.times.drains, Routes: route("sender_timeout: 60s"), StateDir: state})
	if k.native {
		p.app = startApp(t, address, k.times.work, runs)
	}
	return p
}

// end terminates the containers in the same order as the kubelet, and waits for them to
// exit.
func (p *testPod) end(t *testing.T) {
	t.Helper()
	if !p.native {
		p.gate.Signal(t, syscall.SIGTERM) // the sidecar has no preStop hook
		p.notReady(t)
	}
	time.Sleep(p.times.hook)
	p.app.term(t)
	if p.native {
		p.gate.Signal(t, syscall.SIGTERM) // a native sidecar stops last
	}
	if code := p.gate.Wait(t, 30*time.Second); code != 0 {
		t.Errorf("oncegate exited with status %d", code)
	}
}

// notReady checks that the readiness probe fails before the app's preStop hook would finish.
func (p *testPod) notReady(t *testing.T) {
	t.Helper()
	for began := time.Now(); time.Since(began) < p.times.hook; time.Sleep(5 * time.Millisecond) {
		response, err := http.Get(p.gate.Health + "/readyz")
		if err != nil {
			t.Errorf("readiness: %v", err)
			return
		}
		response.Body.Close()
		if response.StatusCode == http.StatusServiceUnavailable {
			return
		}
	}
	t.Error("still ready after SIGTERM")
}
