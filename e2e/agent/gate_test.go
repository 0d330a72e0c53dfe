package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// gateOptions configures a gate. All fields are optional.
type gateOptions struct {
	mode     agentproto.Mode // the default is agentproto.Transaction
	appLimit time.Duration   // the default is 10 seconds
	route    []string        // further settings of the route, such as "on_unknown: retry"
	top      string          // further top-level YAML
	noLock   bool            // do not add the lock with which a transaction needs no inbox
	upstream string          // the default is the site's web server
	stateDir string          // gates with the same folder share a store
}

// A gate is an oncegate process in front of a site.
type gate struct {
	endpoint
	*harness.Gate
}

// newGate starts oncegate with an empty store, and waits until a first event has succeeded.
func (s *site) newGate(t *testing.T, o gateOptions) *gate {
	t.Helper()
	g := s.startGate(t, o)
	if response := g.deliverUntilSettled(t, newEvent("nothing")); !response.OK() {
		t.Fatalf("the first event got %v", response)
	}
	return g
}

// startGate is like newGate, but sends no event.
func (s *site) startGate(t *testing.T, o gateOptions) *gate {
	t.Helper()
	c := harness.Config{
		Upstream: cmp.Or(o.upstream, s.url),
		StateDir: o.stateDir,
		Top:      fmt.Sprintf("app_limit: %s\n%s\n", cmp.Or(o.appLimit, 10*time.Second), o.top),
		Routes:   harness.StripeRoute,
	}
	if mode := cmp.Or(o.mode, agentproto.Transaction); mode.On() {
		c.Top += "agent_key_file: " + s.keyFile
		c.Routes += "    agent: " + string(mode) + "\n"
	}
	for _, setting := range o.route {
		c.Routes += "    " + setting + "\n"
	}
	if strings.Contains(c.Routes, "agent: transaction") && !strings.Contains(c.Routes, " lock:") && !o.noLock {
		c.Routes += "    lock: {key: {json: /data/object/id}}\n"
	}
	process := binary.Serve(t, c)
	return &gate{newEndpoint(t, process.URL), process}
}

// An endpoint is a URL to which a test sends webhooks: either the app itself or oncegate.
type endpoint struct {
	url    string
	sender *harness.Sender
}

func newEndpoint(t *testing.T, url string) endpoint {
	sender := harness.NewSender()
	t.Cleanup(sender.Close)
	return endpoint{url, sender}
}

// deliver sends the event once.
func (ep endpoint) deliver(t *testing.T, e harness.Event) harness.Response {
	return ep.sender.Send(t.Context(), ep.url+harness.WebhookPath, e.Delivery())
}

// deliverInBackground sends the event once, without waiting for the response.
func (ep endpoint) deliverInBackground(t *testing.T, e harness.Event) <-chan harness.Response {
	response := make(chan harness.Response, 1)
	go func() {
		defer close(response)
		response <- ep.deliver(t, e)
	}()
	t.Cleanup(func() { <-response })
	return response
}

// deliverUntilSettled sends the event until it succeeds or is held.
func (ep endpoint) deliverUntilSettled(t *testing.T, e harness.Event) harness.Response {
	t.Helper()
	deadline := time.Now().Add(2 * testenv.WaitLimit)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		response := ep.deliver(t, e)
		if response.OK() || response.Result() == "held" {
			return response
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s is neither done nor held; the last delivery got %v", e.ID, response)
		}
		time.Sleep(pause)
	}
}

var lastEvent atomic.Int64

// newEvent returns an event with a new ID, about a new payment intent. The app responds by
// calling the named function in testdata/overlay/handlers with the event and args.
func newEvent(handler string, args ...any) harness.Event {
	return newEventFor(fmt.Sprint("pi_", lastEvent.Add(1)), handler, args...)
}

// newEventFor is like newEvent, but sets the ID of the object that the event is about.
func newEventFor(object, handler string, args ...any) harness.Event {
	id := fmt.Sprintf("evt_%06d", lastEvent.Add(1))
	body, err := json.Marshal(map[string]any{
		"id": id, "object": "event", "type": "payment_intent.succeeded", "created": 1700000000,
		"data":    map[string]any{"object": map[string]string{"id": object, "object": "payment_intent", "customer": "cus_" + object}},
		"handler": handler, "args": args,
	})
	if err != nil {
		panic(err)
	}
	return harness.Event{ID: id, Body: body}
}
