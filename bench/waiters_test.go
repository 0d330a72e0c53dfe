//go:build integration

package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

const waiters = 1000

// waiters measures how 1000 waiting duplicates of a slow event affect the store and other
// events.
func (c *comparison) waiters() {
	response := make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		select {
		case <-response:
		case <-c.t.Context().Done():
		}
	}))
	c.t.Cleanup(slow.Close)
	g := c.gate("sqlite", "  slow: {path: /slow, provider: stripe, secrets: "+secret+", wait: 60s, sender_timeout: 90s, upstream: '"+slow.URL+"'}\nmax_in_flight: 4096")
	others := fresh(g.addr, kib).open(func() float64 { return 500 })
	idle := c.add(benchmark{name: "fresh, SQLite, 500/s", gate: g, workload: func(t *testing.T, d time.Duration) sample { return others(t, 5*d) }})
	operations := 0
	loaded := c.add(benchmark{name: "fresh, SQLite, 500/s, 1000 waiters", gate: g, workload: func(t *testing.T, d time.Duration) sample {
		before := g.operations(t)
		senders := g.gather(t)
		time.AfterFunc(4*d, func() { response <- struct{}{} }) // include the cost of waking the duplicates
		s := others(t, 5*d)
		for _, sender := range senders {
			if got, _ := sender.ReadResponse(t); got.StatusCode != http.StatusOK {
				t.Fatalf("a waiter got %s", got.Status)
			}
			sender.Close()
		}
		operations = max(operations, g.operations(t)-before-2*len(s.delays))
		return s
	}})
	c.cost("1000 waiters on one event: store operations", 4, 2, func() float64 { return float64(operations) })
	c.cost("1000 waiters on one event: others' p99 ÷ without", 0, 0, func() float64 { return loaded.p(0.99) / idle.p(0.99) })
}

// gather sends the duplicates and waits until all are in flight.
func (g *gate) gather(t *testing.T) (senders []*testenv.Client) {
	delivery := signed(nil, "/slow", fmt.Sprint("evt_", requests.Add(1)), kib)
	for range waiters {
		sender := testenv.Dial(t, g.addr)
		sender.Write(delivery)
		senders = append(senders, sender)
	}
	for start := time.Now(); g.metric(t, "oncegate_in_flight") < waiters; time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatal("timed out waiting for the duplicates to be in flight")
		}
	}
	return senders
}

// operations returns the number of records that oncegate has read or written.
func (g *gate) operations(t *testing.T) int {
	return g.metric(t, "oncegate_store_round_trip_records_sum")
}
