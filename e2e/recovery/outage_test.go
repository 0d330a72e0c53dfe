package recovery

import (
	"database/sql"
	"net/http"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// blockStore holds SQLite's write lock, so that oncegate's writes hang until release is
// called.
func blockStore(t *testing.T, gate *harness.Gate) (release func()) {
	t.Helper()
	file := filepath.Join(gate.StateDir, "oncegate.db")
	db, err := sql.Open("sqlite", "file:"+file+"?_txlock=exclusive&_pragma=busy_timeout(60000)")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	tx, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := tx.Rollback(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStoreOutage(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: harness.BasicLimits + "store_timeout: 4s\n", Routes: harness.StripeRouteWith(harness.WaitsForTakeover)})
	sender := harness.NewSender()
	defer sender.Close()
	event, warm := harness.NewEvent(1), harness.NewEvent(2)
	harness.WantSuccess(t, harness.Deliver(t, gate, warm), "fresh")

	release := blockStore(t, gate)
	t.Run("deliveries are rejected within the store timeout", func(t *testing.T) {
		for _, resp := range sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, []harness.Event{event, event, event}, 3) {
			harness.WantRetryLater(t, resp, "unavailable")
			if resp.Took >= 30*time.Second { // the route's wait
				t.Errorf("%v, with a store_timeout of 4 s", resp)
			}
		}
		if hits := app.Hits(event.ID); hits != 0 {
			t.Errorf("the app ran %d times", hits)
		}
	})
	t.Run("pass-through is not affected", func(t *testing.T) {
		start := time.Now()
		for range 100 {
			if resp := sender.Send(t.Context(), gate.URL+"/elsewhere", harness.Delivery{Body: []byte("x")}); !resp.OK() {
				t.Fatal(resp)
			}
		}
		if took := time.Since(start); took > 40*time.Second { // a tenth of what waiting for the store would take
			t.Errorf("100 requests took %v", took)
		}
	})
	t.Run("probes", func(t *testing.T) {
		harness.WantHealth(t, gate, "/livez", http.StatusOK)
		harness.WantHealth(t, gate, "/readyz", http.StatusOK)
	})
	release()
	t.Run("after recovery", func(t *testing.T) {
		harness.WantSuccess(t, harness.Deliver(t, gate, event), "fresh")
		harness.WantSuccess(t, harness.Deliver(t, gate, event), "replay")
		if hits := app.Hits(event.ID); hits != 1 {
			t.Errorf("the app ran %d times, want 1", hits)
		}
	})
}

func TestProbes(t *testing.T) {
	t.Parallel()
	t.Run("the app is down", func(t *testing.T) {
		app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
		gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute})
		app.Stop()
		wantUnreached(t, harness.Deliver(t, gate, harness.NewEvent(1)))
		harness.WantHealth(t, gate, "/livez", http.StatusOK)
		harness.WantHealth(t, gate, "/readyz", http.StatusOK)
		app.Start(t)
		harness.WantSuccess(t, harness.Deliver(t, gate, harness.NewEvent(1)), "fresh")
		if n := app.Hits("livez") + len(app.Requests()); n != 1 {
			t.Errorf("the app saw %d requests, want the delivery and no probe", n)
		}
	})

	t.Run("a thousand requests in flight, then shutdown", testProbesUnderLoadAndAtShutdown)
}

func testProbesUnderLoadAndAtShutdown(t *testing.T) {
	const inFlight = 1000
	release := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if r.Target == "/slow" {
			select {
			case <-release:
			case <-r.Gone:
			}
		}
		return harness.Reply{Body: []byte("ok")}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute, Top: "drain_delay: 10s\ndrain_timeout: 1m\n"})
	sender := harness.NewSender()
	defer sender.Close()
	var slow sync.WaitGroup
	for range inFlight {
		slow.Go(func() {
			if resp := sender.Send(t.Context(), gate.URL+"/slow", harness.Delivery{}); !resp.OK() {
				t.Errorf("in flight at shutdown: %v", resp)
			}
		})
	}
	testenv.Eventually(t, "all requests at the app", func() bool { return len(app.Requests()) == inFlight })

	harness.WantHealth(t, gate, "/livez", http.StatusOK)
	harness.WantHealth(t, gate, "/readyz", http.StatusOK)

	gate.Signal(t, syscall.SIGTERM)
	testenv.Eventually(t, "the readiness probe to fail", func() bool {
		status, _ := harness.HealthStatus(gate, "/readyz")
		return status == http.StatusServiceUnavailable
	})
	harness.WantHealth(t, gate, "/livez", http.StatusOK)
	harness.WantSuccess(t, harness.Deliver(t, gate, harness.NewEvent(1)), "fresh") // over a new connection
	close(release)
	slow.Wait()
	if code := gate.Wait(t, testenv.WaitLimit); code != 0 {
		t.Errorf("exit code %d after a clean stop", code)
	}
}
