package faults_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var silence = flag.Bool("silence", false, "run TestSilentConnections")

// A silentWrite is the write during which the connections go silent.
type silentWrite struct {
	name     string
	settings string // for the route
	afterApp bool   // the write follows the event's arrival at the app
}

// In TestSilentConnections, a replica's open connections to the store go silent during a write, while
// new ones work. The replica must resume without a restart, and run each event once.
//
// SQLite has no connection that could go silent. TestOutage locks its file instead.
func TestSilentConnections(t *testing.T) {
	if !*silence {
		t.Skip("run with -silence, or with: make long SUITE=faults")
	}
	// Each function returns the texts that lead to the commit of an event's record. PostgreSQL's
	// statements are prepared, so a request contains their name instead of their text. MariaDB commits
	// a single record with the statement that writes it.
	commits := map[string]func(event string) []string{
		"postgres": func(event string) []string { return []string{"stmt_", event} },
		"mariadb":  func(event string) []string { return []string{"oncegate_claims", event} },
		"redis":    func(event string) []string { return []string{"evalsha", event} },
	}
	writes := []silentWrite{
		{name: "begin"},
		{name: "settle", afterApp: true},
		{name: "inbox", settings: "    mode: inbox\n"},
	}
	for name, commit := range commits {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := faults.NewStore(t, name)
			for _, write := range writes {
				for lost, delivered := range map[string]bool{"request": false, "reply": true} {
					t.Run(write.name+" loses its "+lost, func(t *testing.T) {
						t.Parallel()
						event := harness.NewEvent(100)
						testSilence(t, store, write, event, faults.Silence{At: commit(event.ID), Delivered: delivered})
					})
				}
			}
		})
	}
}

func testSilence(t *testing.T, store *faults.Store, write silentWrite, event harness.Event, s faults.Silence) {
	wire := faults.NewWire(t, "127.0.0.1", store.Addr, 0)
	arm := sync.OnceValue(func() <-chan struct{} { return wire.Silence(s) })
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if bytes.Contains(r.Body, []byte(event.ID)) {
			arm()
		}
		return harness.Reply{}
	})
	namespace := "s" + rand.Text()
	serve := func(storeURL string) (webhookURL string) {
		return binary.Serve(t, harness.Config{
			Upstream: app.URL,
			Routes:   harness.StripeRoute + write.settings + "    on_unknown: retry\n",
			Top:      fmt.Sprintf("namespace: %s\nstore: {url: %q}\nstore_timeout: 2s\n", namespace, storeURL),
		}).URL + harness.WebhookPath
	}
	sender := harness.NewSender()
	defer sender.Close()
	deliver := func(url string, events ...harness.Event) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		for i, resp := range sender.SendUntilOK(ctx, []string{url}, events, len(events)) {
			if !resp.OK() {
				t.Fatalf("%s: got %v, want 2xx", events[i].ID, resp)
			}
		}
		for _, e := range events {
			testenv.EventuallyWithin(t, 2*time.Minute, "the app has received "+e.ID, func() bool { return app.Hits(e.ID) > 0 })
		}
	}

	replica := serve(store.URLThrough(wire))
	before, after := newEvents(200, 10), newEvents(300, 10)
	deliver(replica, before...) // opens several connections
	if !write.afterApp {
		arm()
	}
	start := time.Now()
	deliver(replica, event)
	select {
	case <-arm():
	case <-time.After(testenv.WaitLimit):
		t.Fatalf("the replica never sent %q to the store", s.At)
	}
	deliver(replica, after...)
	t.Logf("writes resumed within %v", time.Since(start).Round(time.Second))

	// Another replica knows only what has reached the store.
	other := serve(store.URL(""))
	for _, e := range slices.Concat(before, []harness.Event{event}, after) {
		testenv.Eventually(t, e.ID+" is done", func() bool { return sender.Send(t.Context(), other, e.Delivery()).Result() == "replay" })
		if runs := app.Hits(e.ID); runs != 1 {
			t.Errorf("%s ran %d times, want once", e.ID, runs)
		}
	}
}

// newEvents returns n events with consecutive numbers.
func newEvents(first, n int) (events []harness.Event) {
	for i := range n {
		events = append(events, harness.NewEvent(first+i))
	}
	return events
}
