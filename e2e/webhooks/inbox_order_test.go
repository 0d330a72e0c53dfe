package webhooks

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A subscriptionApp records the order in which it handles each subscription's events.
type subscriptionApp struct {
	*testing.T
	sender *harness.Sender
	urls   []string // of the app or its replicas of oncegate
	gate   *harness.Gate

	mu      sync.Mutex
	handled map[string][]string // event types by subscription
}

// newSubscriptionApp starts the app behind replicas of oncegate, or alone if replicas is 0.
func newSubscriptionApp(t *testing.T, replicas int, settings ...string) *subscriptionApp {
	s := &subscriptionApp{T: t, sender: harness.NewSender(), handled: map[string][]string{}}
	t.Cleanup(s.sender.Close)
	app := harness.NewApp(t, testenv.Port(t), s.handle)
	c := harness.Config{Upstream: app.URL, StateDir: testenv.DataDir(t), Top: "store_timeout: 20s\n", Routes: harness.StripeRouteWith(settings...)}
	for range replicas {
		s.gate = binary.Serve(t, c)
		s.urls = append(s.urls, s.gate.URL)
	}
	if replicas == 0 {
		s.urls = []string{app.URL}
	}
	return s
}

// handle fails for an update of a subscription that has not been created.
func (s *subscriptionApp) handle(r *harness.Request) harness.Reply {
	var event struct {
		Type string
		Data struct{ Object struct{ ID string } }
	}
	if json.Unmarshal(r.Body, &event) != nil {
		return harness.Reply{Status: http.StatusBadRequest}
	}
	time.Sleep(30*time.Millisecond + rand.N(60*time.Millisecond))
	s.mu.Lock()
	defer s.mu.Unlock()
	id := event.Data.Object.ID
	s.handled[id] = append(s.handled[id], event.Type)
	if !slices.Contains(s.handled[id], "created") {
		return harness.Reply{Status: http.StatusInternalServerError}
	}
	return harness.Reply{}
}

// send delivers an event about subscription n to a random replica.
func (s *subscriptionApp) send(n int, kind string) harness.Response {
	e := harness.Event{Body: fmt.Appendf(nil, `{"id":"evt_%d_%s","type":%[2]q,"data":{"object":{"id":"sub_%[1]d"}}}`, n, kind)}
	response := s.sender.Send(s.Context(), s.urls[rand.N(len(s.urls))]+harness.WebhookPath, e.Delivery())
	if !response.OK() {
		s.Errorf("subscription %d, %s: got %v, want a 2xx", n, kind, response)
	}
	return response
}

func (s *subscriptionApp) wantHandled(n int, want ...string) {
	s.Helper()
	var got []string
	testenv.Eventually(s.T, "the app has handled the events", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		got = s.handled[fmt.Sprint("sub_", n)]
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		s.Errorf("subscription %d: the app handled %v, want %v", n, got, want)
	}
}

func (s *subscriptionApp) oncegate(args ...string) {
	s.Helper()
	cmd := exec.Command(binary.Path(s.T), args...)
	cmd.Env = []string{"ONCEGATE_CONFIG=" + s.gate.File}
	if out, err := cmd.CombinedOutput(); err != nil {
		s.Fatalf("oncegate %v: %v\n%s", args, err, out)
	}
}

func TestInboxKeepsAnObjectsEventsInOrder(t *testing.T) {
	t.Parallel()
	const subscriptions = 20
	for _, c := range []struct {
		name     string
		replicas int
		paused   bool
	}{
		{"the app alone", 0, false},
		{"one replica", 1, false},
		{"three replicas", 3, false},
		{"one paused replica", 1, true},
		{"three paused replicas", 3, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSubscriptionApp(t, c.replicas, "mode: inbox", "delay: 1s", "lock: auto")
			if c.paused {
				s.oncegate("inbox", "pause", "stripe", "--reason", "deploy")
			}
			for n := range subscriptions {
				s.send(n, "created")
				s.send(n, "updated")
			}
			if c.paused {
				time.Sleep(time.Second) // all events become due
				s.oncegate("inbox", "resume", "stripe")
			}
			for n := range subscriptions {
				s.wantHandled(n, "created", "updated")
			}
		})
	}
}

func TestEarlyUpdateDoesNotBlockTheInbox(t *testing.T) {
	t.Parallel()
	s := newSubscriptionApp(t, 3, "mode: inbox", "lock: auto", "on_unknown: retry", "schedule: [1h]")
	s.send(1, "updated")
	s.send(1, "created")
	s.wantHandled(1, "updated", "created")
}

// With the agent, a 403 from the web server does not count as a failure, so it can repeat forever.
func TestEventThatAFirewallRefusesDoesNotBlockTheInbox(t *testing.T) {
	t.Parallel()
	keyFile := testenv.Dir(t) + "/agent.key"
	if err := os.WriteFile(keyFile, []byte(strings.Repeat("k", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	firewall := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Status: http.StatusForbidden} })
	gate := binary.Serve(t, harness.Config{
		Upstream: firewall.URL, Top: "store_timeout: 20s\nagent_key_file: " + keyFile + "\n",
		Routes: harness.StripeRouteWith("mode: inbox", "agent: track", "lock: {key: {json: /data/object/customer}}"),
	})
	first, second := harness.NewEventOf(1, "cus_1"), harness.NewEventOf(2, "cus_1")
	harness.WantSuccess(t, harness.Deliver(t, gate, first), "accepted")
	harness.WantSuccess(t, harness.Deliver(t, gate, second), "accepted")
	testenv.Eventually(t, "the second event is sent", func() bool { return firewall.Hits(second.ID) > 0 })
}

func TestDrainedInboxWithALockRejectsNothing(t *testing.T) {
	t.Parallel()
	s := newSubscriptionApp(t, 1, "mode: inbox", "lock: auto")
	s.send(1, "created")
	s.oncegate("inbox", "drain", "stripe", "--reason", "removal")
	n := 1
	testenv.Eventually(t, "new events go straight to the app", func() bool {
		n++
		return s.send(n, "created").Result() == "fresh"
	})
}
