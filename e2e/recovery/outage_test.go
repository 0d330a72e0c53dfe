package recovery

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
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

// listed returns each event's status, followed by "!" if the event may have had an effect.
func listed(t *testing.T, gate *harness.Gate) map[string]string {
	t.Helper()
	out, err := exec.Command(binary.Path(t), "events", "list", "--json", "--config", gate.File).Output()
	if err != nil {
		return nil // the store may still be starting
	}
	statuses := map[string]string{}
	for line := range bytes.Lines(out) {
		var e struct {
			Key, Status   string
			MayHaveEffect bool `json:"may_have_effect"`
		}
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		statuses[e.Key] = e.Status
		if e.MayHaveEffect {
			statuses[e.Key] += "!"
		}
	}
	return statuses
}

func TestEventsAreListedTruthfullyAfterAnOutageAndACrash(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if bytes.Contains(r.Body, []byte("fails")) {
			return harness.Reply{Status: http.StatusInternalServerError}
		}
		return harness.Reply{}
	})
	redis := testenv.Redis(t)
	c := harness.Config{Upstream: app.URL, Top: fmt.Sprintf("namespace: shop\nstore: {url: %q}\nstore_timeout: 2s\n", redis.URL), Routes: `
  forward: {path: /forward, verify: none, key: {json: /id}, on_store_outage: forward}
  reject: {path: /reject, verify: none, key: {json: /id}}
`}
	a, b := binary.Serve(t, c), binary.Serve(t, c)

	redis.Stop(t)
	var senders sync.WaitGroup
	for id, url := range map[string]string{"one": a.URL + "/forward", "two": b.URL + "/forward", "fails": a.URL + "/forward", "rejected": a.URL + "/reject"} {
		senders.Go(func() { post(t, url, id, "", "") })
	}
	senders.Wait()
	a.Kill(t)
	redis.Start(t)
	a.Start(t)

	want := map[string]string{"one": "done", "two": "done", "fails": "failed!", "rejected": "failed"}
	testenv.Eventually(t, fmt.Sprint("the events are listed as ", want), func() bool { return maps.Equal(listed(t, b), want) })
	harness.WantSuccess(t, post(t, b.URL+"/forward", "one", "", ""), "replay")
	harness.WantSuccess(t, post(t, a.URL+"/forward", "two", "", ""), "replay")
	if got := len(app.Requests()); got != 3 {
		t.Errorf("the app received %d requests, want 3", got)
	}
}
