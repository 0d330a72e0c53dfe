package faults_test

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A clockFixture is two replicas, a store with an adjustable clock, and an app that responds
// on command. The limits are so long that they expire only when the test moves the clock.
type clockFixture struct {
	t      *testing.T
	clock  faults.Clock
	gates  [2]*harness.Gate
	sender *harness.Sender
	app    *harness.App

	mu    sync.Mutex // guards holds
	holds map[string]chan struct{}
}

const (
	longLease = time.Minute
	longLimit = time.Hour
)

func newClockFixture(t *testing.T, name string) *clockFixture {
	f := &clockFixture{t: t, sender: harness.NewSender(), holds: map[string]chan struct{}{}}
	t.Cleanup(f.sender.Close)
	over := make(chan struct{})
	f.app = harness.NewApp(t, testenv.Port(t), func(req *harness.Request) harness.Reply {
		key := req.Header.Get("Oncegate-Event") + " " + req.Header.Get("Oncegate-Attempt")
		select {
		case <-f.hold(key):
		case <-over:
		}
		return harness.Reply{Body: []byte("done " + key)}
	})
	t.Cleanup(func() { close(over) })
	store := faults.NewStore(t, name)
	f.clock = faults.Clock{Store: store, File: filepath.Join(testenv.Dir(t), "claims.db")}
	if store.Server != nil {
		f.move(-24 * time.Hour) // the store's clock need not match the gates'
	}
	for i := range f.gates {
		f.gates[i] = binary.Serve(t, harness.Config{
			Upstream: f.app.URL, Routes: harness.StripeRoute + "    wait: 5s\n", // long enough to flush pending writes
			Top: fmt.Sprintf("namespace: clock\nstore: {url: %q}\nlease: %v\napp_limit: %v\n",
				store.URL(f.clock.File), longLease, longLimit),
		})
	}
	return f
}

func (f *clockFixture) hold(key string) chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.holds[key] == nil {
		f.holds[key] = make(chan struct{})
	}
	return f.holds[key]
}

// respond lets the app respond to an attempt.
func (f *clockFixture) respond(e harness.Event, attempt int) {
	close(f.hold(fmt.Sprintf("stripe:%s %d", e.ID, attempt)))
}

func (f *clockFixture) move(by time.Duration) {
	f.t.Helper()
	if err := f.clock.Move(f.t.Context(), by); err != nil {
		f.t.Fatal(err)
	}
}

// pause freezes a replica. On SQLite, it takes the write lock first, because a replica that froze
// during a write would block all others.
func (f *clockFixture) pause(gate int) {
	f.t.Helper()
	if f.clock.Store.Server == nil {
		db, err := sql.Open("sqlite", "file:"+f.clock.File+"?_txlock=immediate&_pragma=busy_timeout(60000)")
		if err != nil {
			f.t.Fatal(err)
		}
		defer db.Close()
		tx, err := db.BeginTx(f.t.Context(), nil)
		if err != nil {
			f.t.Fatal(err)
		}
		defer tx.Rollback()
	}
	f.gates[gate].Pause(f.t)
}

// send delivers e to the oncegate replica with the given number.
func (f *clockFixture) send(gate int, e harness.Event) harness.Response {
	return f.sender.Send(f.t.Context(), f.gates[gate].URL+harness.WebhookPath, e.Delivery())
}

// sendUntilSettled repeats a delivery for up to a minute while the result is "settling",
// which means that the previous attempt may still save an outcome. Moving the store's clock
// does not end that wait, because oncegate also measures the grace period on its own clock.
func (f *clockFixture) sendUntilSettled(gate int, e harness.Event) harness.Response {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if resp := f.send(gate, e); resp.Result() != "settling" || time.Now().After(deadline) {
			return resp
		}
	}
}

// startAttempt delivers in the background and waits until the app has received the event
// runs times. The channel receives the response.
func (f *clockFixture) startAttempt(gate int, e harness.Event, runs int) <-chan harness.Response {
	f.t.Helper()
	resp := make(chan harness.Response, 1)
	go func() { resp <- f.sendUntilSettled(gate, e) }()
	testenv.Eventually(f.t, fmt.Sprintf("the app has attempt %d of %s", runs, e.ID), func() bool { return f.app.Hits(e.ID) >= runs })
	return resp
}

// wantResult checks that the response has one of the given Oncegate-Result values.
func (f *clockFixture) wantResult(resp harness.Response, results ...string) {
	f.t.Helper()
	for _, result := range results {
		if resp.Result() == result {
			return
		}
	}
	f.t.Fatalf("got %v, want one of %q", resp, results)
}

func (f *clockFixture) ran(e harness.Event, want int) {
	f.t.Helper()
	if n := f.app.Hits(e.ID); n != want {
		f.t.Errorf("the app ran %s %d times, want %d", e.ID, n, want)
	}
}

// TestStoreClock moves the store's clock during attempts. An event may run again only if the
// jump exceeds both the lease and app_limit. The repeat must be numbered and counted.
func TestStoreClock(t *testing.T) {
	for _, name := range []string{"sqlite", "postgres", "mariadb", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newClockFixture(t, name)

			// Move the clock past the lease but not app_limit. No other replica may run the
			// event, and the original attempt can still complete.
			e := harness.NewEvent(1)
			first := f.startAttempt(0, e, 1)
			f.pause(0)
			f.move(2 * longLease)
			f.wantResult(f.send(1, e), "settling")
			f.gates[0].Resume(t)
			f.respond(e, 1)
			f.wantResult(<-first, "fresh")
			f.wantResult(f.send(1, e), "replay")
			f.ran(e, 1)

			// Move the clock past both the lease and app_limit. Attempt 2 runs concurrently
			// and is counted as a possible second run. The first attempt's late response
			// must not overwrite its outcome.
			e = harness.NewEvent(2)
			first = f.startAttempt(0, e, 1)
			f.pause(0)
			f.move(longLease + longLimit + time.Minute)
			f.wantResult(f.send(1, e), "settling") // the lease holder gets a grace period
			f.move(time.Minute)
			second := f.startAttempt(1, e, 2)
			f.gates[0].Resume(t)
			if n := f.gates[1].Metric(t, "oncegate_possible_second_runs_total"); n != 1 {
				t.Errorf("%v possible second runs are counted", n)
			}
			f.respond(e, 1)
			f.respond(e, 2)
			f.wantResult(<-second, "fresh")
			f.wantResult(<-first, "fresh", "replay", "waited")
			for gate := range f.gates {
				resp := f.send(gate, e)
				f.wantResult(resp, "replay", "waited")
				if string(resp.Body) != "done stripe:"+e.ID+" 2" {
					t.Errorf("gate %d returned %v, want the response of attempt 2", gate, resp)
				}
			}
			f.ran(e, 2)

			// Move the clock backwards. Done events stay done, and a crashed attempt's lease
			// just expires later.
			e = harness.NewEvent(3)
			f.startAttempt(0, e, 1)
			f.gates[0].Kill(t)
			f.move(-2 * time.Hour)
			f.wantResult(f.send(1, harness.NewEvent(1)), "replay")
			f.wantResult(f.send(1, e), "busy")
			f.ran(e, 1)
			f.move(2*time.Hour + longLease + longLimit + time.Minute)
			f.respond(e, 2)
			f.wantResult(f.sendUntilSettled(1, e), "fresh")
			f.ran(e, 2)
		})
	}
}

// If the replica's clock is off by more than the signature tolerance, it rejects deliveries
// without claiming them, so a later delivery still runs. The test simulates this by changing
// the signing time.
func TestGateClockSkew(t *testing.T) {
	f := newClockFixture(t, "redis")
	e := harness.NewEvent(1)
	for _, off := range []time.Duration{-time.Hour, time.Hour} {
		d := e.DeliveryAt(time.Now().Add(off))
		f.wantResult(f.sender.Send(context.Background(), f.gates[0].URL+harness.WebhookPath, d), "unverified")
	}
	f.ran(e, 0)
	f.respond(e, 1)
	f.wantResult(f.send(0, e), "fresh")
	f.ran(e, 1)
}
