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
	r := &clockFixture{t: t, sender: harness.NewSender(), holds: map[string]chan struct{}{}}
	t.Cleanup(r.sender.Close)
	over := make(chan struct{})
	r.app = harness.NewApp(t, testenv.Port(t), func(q *harness.Request) harness.Reply {
		key := q.Header.Get("Oncegate-Event") + " " + q.Header.Get("Oncegate-Attempt")
		select {
		case <-r.hold(key):
		case <-over:
		}
		return harness.Reply{Body: []byte("done " + key)}
	})
	t.Cleanup(func() { close(over) })
	store := faults.NewStore(t, name)
	r.clock = faults.Clock{Store: store, File: filepath.Join(testenv.Dir(t), "claims.db")}
	if store.Server != nil {
		r.move(-24 * time.Hour) // the store's clock need not match the gates'
	}
	for i := range r.gates {
		r.gates[i] = binary.Serve(t, harness.Config{
			Upstream: r.app.URL, Routes: harness.StripeRoute + "    wait: 5s\n", // long enough to flush pending writes
			Top: fmt.Sprintf("namespace: clock\nstore: {url: %q}\nlease: %v\napp_limit: %v\n",
				store.URL(r.clock.File), longLease, longLimit),
		})
	}
	return r
}

func (r *clockFixture) hold(key string) chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holds[key] == nil {
		r.holds[key] = make(chan struct{})
	}
	return r.holds[key]
}

// respond lets the app respond to an attempt.
func (r *clockFixture) respond(e harness.Event, attempt int) {
	close(r.hold(fmt.Sprintf("stripe:%s %d", e.ID, attempt)))
}

func (r *clockFixture) move(by time.Duration) {
	r.t.Helper()
	if err := r.clock.Move(r.t.Context(), by); err != nil {
		r.t.Fatal(err)
	}
}

// pause freezes a replica. On SQLite, it takes the write lock first, because a replica that froze
// during a write would block all others.
func (r *clockFixture) pause(gate int) {
	r.t.Helper()
	if r.clock.Store.Server == nil {
		db, err := sql.Open("sqlite", "file:"+r.clock.File+"?_txlock=immediate&_pragma=busy_timeout(60000)")
		if err != nil {
			r.t.Fatal(err)
		}
		defer db.Close()
		tx, err := db.BeginTx(r.t.Context(), nil)
		if err != nil {
			r.t.Fatal(err)
		}
		defer tx.Rollback()
	}
	r.gates[gate].Pause(r.t)
}

// send delivers e to the oncegate replica with the given number.
func (r *clockFixture) send(gate int, e harness.Event) harness.Response {
	return r.sender.Send(r.t.Context(), r.gates[gate].URL+harness.WebhookPath, e.Delivery())
}

// sendUntilSettled repeats a delivery for up to a minute while the result is "settling",
// which means that the previous attempt may still save an outcome. Moving the store's clock
// does not end that wait, because oncegate also measures the grace period on its own clock.
func (r *clockFixture) sendUntilSettled(gate int, e harness.Event) harness.Response {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if a := r.send(gate, e); a.Result() != "settling" || time.Now().After(deadline) {
			return a
		}
	}
}

// startAttempt delivers in the background and waits until the app has received the event
// runs times. The channel receives the response.
func (r *clockFixture) startAttempt(gate int, e harness.Event, runs int) <-chan harness.Response {
	r.t.Helper()
	resp := make(chan harness.Response, 1)
	go func() { resp <- r.sendUntilSettled(gate, e) }()
	testenv.Eventually(r.t, fmt.Sprintf("the app has attempt %d of %s", runs, e.ID), func() bool { return r.app.Hits(e.ID) >= runs })
	return resp
}

// wantResult checks that the response has one of the given Oncegate-Result values.
func (r *clockFixture) wantResult(a harness.Response, results ...string) {
	r.t.Helper()
	for _, result := range results {
		if a.Result() == result {
			return
		}
	}
	r.t.Fatalf("got %v, want one of %q", a, results)
}

func (r *clockFixture) ran(e harness.Event, want int) {
	r.t.Helper()
	if n := r.app.Hits(e.ID); n != want {
		r.t.Errorf("the app ran %s %d times, want %d", e.ID, n, want)
	}
}

// TestStoreClock moves the store's clock during attempts. An event may run again only if the
// jump exceeds both the lease and app_limit. The repeat must be numbered and counted.
func TestStoreClock(t *testing.T) {
	for _, name := range []string{"sqlite", "postgres", "mariadb", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newClockFixture(t, name)

			// Move the clock past the lease but not app_limit. No other replica may run the
			// event, and the original attempt can still complete.
			e := harness.NewEvent(1)
			first := r.startAttempt(0, e, 1)
			r.pause(0)
			r.move(2 * longLease)
			r.wantResult(r.send(1, e), "settling")
			r.gates[0].Resume(t)
			r.respond(e, 1)
			r.wantResult(<-first, "fresh")
			r.wantResult(r.send(1, e), "replay")
			r.ran(e, 1)

			// Move the clock past both the lease and app_limit. Attempt 2 runs concurrently
			// and is counted as a possible second run. The first attempt's late response
			// must not overwrite its outcome.
			e = harness.NewEvent(2)
			first = r.startAttempt(0, e, 1)
			r.pause(0)
			r.move(longLease + longLimit + time.Minute)
			r.wantResult(r.send(1, e), "settling") // the lease holder gets a grace period
			r.move(time.Minute)
			second := r.startAttempt(1, e, 2)
			r.gates[0].Resume(t)
			if n := r.gates[1].Metric(t, "oncegate_possible_second_runs_total"); n != 1 {
				t.Errorf("%v possible second runs are counted", n)
			}
			r.respond(e, 1)
			r.respond(e, 2)
			r.wantResult(<-second, "fresh")
			r.wantResult(<-first, "fresh", "replay", "waited")
			for gate := range r.gates {
				a := r.send(gate, e)
				r.wantResult(a, "replay", "waited")
				if string(a.Body) != "done stripe:"+e.ID+" 2" {
					t.Errorf("gate %d returned %v, want the response of attempt 2", gate, a)
				}
			}
			r.ran(e, 2)

			// Move the clock backwards. Done events stay done, and a crashed attempt's lease
			// just expires later.
			e = harness.NewEvent(3)
			r.startAttempt(0, e, 1)
			r.gates[0].Kill(t)
			r.move(-2 * time.Hour)
			r.wantResult(r.send(1, harness.NewEvent(1)), "replay")
			r.wantResult(r.send(1, e), "busy")
			r.ran(e, 1)
			r.move(2*time.Hour + longLease + longLimit + time.Minute)
			r.respond(e, 2)
			r.wantResult(r.sendUntilSettled(1, e), "fresh")
			r.ran(e, 2)
		})
	}
}

// If the replica's clock is off by more than the signature tolerance, it rejects deliveries
// without claiming them, so a later delivery still runs. The test simulates this by changing
// the signing time.
func TestGateClockSkew(t *testing.T) {
	r := newClockFixture(t, "redis")
	e := harness.NewEvent(1)
	for _, off := range []time.Duration{-time.Hour, time.Hour} {
		d := e.DeliveryAt(time.Now().Add(off))
		r.wantResult(r.sender.Send(context.Background(), r.gates[0].URL+harness.WebhookPath, d), "unverified")
	}
	r.ran(e, 0)
	r.respond(e, 1)
	r.wantResult(r.send(0, e), "fresh")
	r.ran(e, 1)
}
