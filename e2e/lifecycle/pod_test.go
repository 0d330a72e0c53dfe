package lifecycle

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// If a pod is killed while it drains, another pod must run its unfinished event after the
// lease expires.
func TestPodKilledAtDeadline(t *testing.T) {
	t.Parallel()
	hang := make(chan struct{})
	first := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { <-hang; return harness.Reply{} })
	t.Cleanup(func() { close(hang) })
	second := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
	state := testenv.Dir(t)
	a := binary.Serve(t, harness.Config{Upstream: first.URL, Top: harness.TakeoverLimits + "drain_timeout: 30s", Routes: harness.StripeRouteWith(harness.WaitsForTakeover), StateDir: state})
	b := binary.Serve(t, harness.Config{Upstream: second.URL, Top: harness.TakeoverLimits, Routes: harness.StripeRouteWith(harness.WaitsForTakeover), StateDir: state})
	event := harness.NewEvent(1)
	broken := harness.DeliverAsync(t, a, event)
	testenv.Eventually(t, "the event has reached the app", func() bool { return first.Hits(event.ID) > 0 })

	t.Run("SIGKILL at the deadline leaves a claim that recovers", func(t *testing.T) {
		a.Signal(t, syscall.SIGTERM)
		testenv.Eventually(t, "oncegate is shutting down", func() bool { return len(a.Log("stopping")) > 0 })
		a.Kill(t)
		if got := <-broken; got.OK() {
			t.Errorf("got %v from a killed process, want a failure", got)
		}
		harness.WantSuccess(t, harness.Deliver(t, b, event), "fresh")
		harness.WantSuccess(t, harness.Deliver(t, b, event), "replay")
		if hits := second.Requests(); len(hits) != 1 || hits[0].Header.Get("Oncegate-Attempt") != "2" {
			t.Errorf("the other pod's app saw %d requests", len(hits))
		}
	})
}

// A Job completes only when its native sidecar exits, so idle connections must not delay
// shutdown.
func TestJobCompletes(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute, Top: "drain_timeout: 2m"})
	sender := harness.NewSender() // keeps an idle connection open
	defer sender.Close()
	harness.WantSuccess(t, sender.Send(t.Context(), gate.URL+harness.WebhookPath, harness.NewEvent(1).Delivery()), "fresh")
	app.Stop()
	gate.Signal(t, syscall.SIGTERM)
	if code := gate.Wait(t, time.Minute); code != 0 {
		t.Errorf("exit code %d: the Job failed", code)
	}
}

// oncegate, the app and the database may start in any order.
func TestPodStartsInAnyOrder(t *testing.T) {
	t.Parallel()
	database := testenv.Postgres(t)
	name := database.Database(t)
	database.Stop(t)
	port := testenv.Port(t)
	gate := binary.Serve(t, harness.Config{
		Upstream: fmt.Sprintf("http://127.0.0.1:%d", port), Routes: harness.StripeRouteWith("wait: 5s"),
		Top: harness.BasicLimits + "store_timeout: 4s\nnamespace: pod\nstore: " + database.URL(name), StoreDown: true,
	})
	event := harness.NewEvent(1)
	page := func() int {
		response, err := http.Get(gate.URL + "/page")
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response.StatusCode
	}

	t.Run("live but not ready before the app and the store start", func(t *testing.T) {
		harness.WantHealth(t, gate, "/livez", http.StatusOK)
		harness.WantHealth(t, gate, "/readyz", http.StatusServiceUnavailable)
		harness.WantRetryLater(t, harness.Deliver(t, gate, event), "unavailable")
		if got := page(); got != http.StatusBadGateway {
			t.Errorf("a page without an app: %d", got)
		}
	})
	app := harness.NewApp(t, port, func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
	t.Run("pages work as soon as the app starts", func(t *testing.T) {
		if got := page(); got != http.StatusOK {
			t.Errorf("a page without a store: %d", got)
		}
		harness.WantRetryLater(t, harness.Deliver(t, gate, event), "unavailable")
	})
	app.Stop()
	database.Start(t)
	t.Run("the store is up before the app", func(t *testing.T) {
		testenv.Eventually(t, "oncegate has connected to the store", func() bool {
			resp := harness.Deliver(t, gate, event)
			return resp.Status == http.StatusBadGateway && resp.Result() == "unreached"
		})
	})
	testenv.Eventually(t, "oncegate is ready", func() bool { status, _ := harness.HealthStatus(gate, "/readyz"); return status == http.StatusOK })
	app.Start(t)
	harness.WantSuccess(t, harness.Deliver(t, gate, event), "fresh")
	harness.WantSuccess(t, harness.Deliver(t, gate, event), "replay")
	if n := app.Hits(event.ID); n != 1 {
		t.Errorf("the app ran %d times", n)
	}
}
