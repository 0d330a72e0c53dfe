package queue

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A consumeFixture is an app behind `oncegate consume`. The handler records every effect in
// a ledger, which the tests check.
type consumeFixture struct {
	*host
	app    *httptest.Server
	store  string // top-level YAML; the store defaults to SQLite
	queues string
	// around, if set, replaces the handler's behaviour. It calls effect if the event should
	// take effect, and returns the HTTP status code.
	around func(id string, effect func()) int
	// downUntil makes the app respond to every request with its own 503, until the delivery with
	// this number arrives. A failure would count if the outage ended between that failure and the
	// consumer's check of the app.
	downUntil atomic.Int64

	mu       sync.Mutex // guards the fields below
	ledger   []string
	requests map[string]request // each event's latest request that took effect
}

type request struct {
	http.Header
	body string
}

func newConsumeFixture(t *testing.T) *consumeFixture {
	f := &consumeFixture{host: newHost(t), requests: map[string]request{}, store: "store_timeout: 20s"}
	f.env = slices.Clone(awsEnv)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /enrol", f.enrol)
	f.app = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path == "/enrol" {
			f.downUntil.Add(-1)
		}
		if f.downUntil.Load() > 0 {
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		mux.ServeHTTP(w, req)
	}))
	t.Cleanup(f.app.Close)
	return f
}

// enrol is the app's handler. It identifies an event by the ID in the body, or else by the
// message key.
func (f *consumeFixture) enrol(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	e := struct{ ID string }{req.Header.Get("Oncegate-Message-Key")}
	json.Unmarshal(body, &e)
	effect := func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.ledger, f.requests[e.ID] = append(f.ledger, e.ID), request{req.Header, string(body)}
	}
	if f.around == nil {
		effect()
		return
	}
	w.WriteHeader(f.around(e.ID, effect))
}

// pauseAt makes the handler pause just before the given event takes effect. awaitPause waits
// until the handler has paused, and resume lets it continue.
func (f *consumeFixture) pauseAt(event string) (awaitPause, resume func()) {
	paused, resumed := make(chan struct{}, 100), make(chan struct{})
	f.around = func(id string, effect func()) int {
		if id == event {
			paused <- struct{}{}
			select {
			case <-resumed:
			case <-f.t.Context().Done():
			}
		}
		effect()
		return http.StatusOK
	}
	return func() {
		testenv.EventuallyWithin(f.t, limit, event+" is being handled", func() bool { return len(paused) > 0 })
	}, func() { close(resumed) }
}

// event returns a message whose ordering key is the part of id before the first hyphen.
func event(id string) message {
	key, _, _ := strings.Cut(id, "-")
	return message{key, fmt.Sprintf(`{"id":%q}`, id)}
}

// events returns n messages with different keys.
func events(prefix string, n int) (messages []message) {
	for i := range n {
		messages = append(messages, event(fmt.Sprint(prefix, i)))
	}
	return messages
}

const byID = "key: {json: /id}"

func (f *consumeFixture) add(name string, q queue, settings ...string) *consumeFixture {
	f.queues += fmt.Sprintf("\n  %s: {%s}", name, strings.Join(append(settings, q.source(), "path: /enrol, backoff: 20ms"), ", "))
	return f
}

// consume starts a replica and makes it the target of later admin commands.
func (f *consumeFixture) consume() *harness.Gate {
	f.gate = binary.Serve(f.t, harness.Config{Command: "consume", Upstream: f.app.URL, Top: f.store + "\nqueues:" + f.queues, Routes: " {}", Env: f.env})
	return f.gate
}

func (f *consumeFixture) effects() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.ledger)
}

func (f *consumeFixture) request(id string) request {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests[id]
}

func (f *consumeFixture) awaitEffects(n int) {
	f.t.Helper()
	testenv.EventuallyWithin(f.t, limit, fmt.Sprint("there are ", n, " effects"), func() bool { return len(f.effects()) >= n })
}

// wantEffects checks that the app has recorded exactly these effects, in any order.
func (f *consumeFixture) wantEffects(want ...string) {
	f.t.Helper()
	if got := slices.Sorted(slices.Values(f.effects())); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		f.t.Fatalf("effects:\n got %s\nwant %s", got, slices.Sorted(slices.Values(want)))
	}
}

func (f *consumeFixture) wantDeadLetters(q queue, n int) {
	f.t.Helper()
	if dead := q.deadLetters(); len(dead) != n {
		f.t.Errorf("got %d dead letters, want %d: %.1000q", len(dead), n, dead)
	}
}

// awaitStatus waits until "oncegate status" prints a text.
func (h *host) awaitStatus(text string) {
	h.t.Helper()
	testenv.EventuallyWithin(h.t, limit, "the status contains "+text, func() bool {
		time.Sleep(time.Second)
		status := h.operate("status")
		status.Wait(h.t, limit)
		return strings.Contains(strings.Join(strings.Fields(string(status.Output().Bytes())), " "), text)
	})
}

func (f *consumeFixture) awaitOutcome(outcome string, n float64) {
	f.t.Helper()
	testenv.EventuallyWithin(f.t, limit, fmt.Sprint(n, " messages are ", outcome), func() bool { return f.gate.Metric(f.t, "oncegate_queue_messages_total", "outcome="+outcome) >= n })
}

// awaitEmpty waits until the broker and the latest replica have no unfinished messages.
func (h *host) awaitEmpty(q queue) {
	h.t.Helper()
	testenv.EventuallyWithin(h.t, limit, "all is acknowledged", func() bool { return q.unfinished() == 0 && h.gate.Metric(h.t, "oncegate_queue_in_flight") == 0 })
}

// decideHeld acts as an operator: it marks each held event done if the app has recorded its
// effect, and otherwise retries it. It skips events that may still be running and ignores
// rejected commands, so call it repeatedly.
func (f *consumeFixture) decideHeld() {
	list := f.operate("events", "list", "--needs-attention", "--json")
	list.Wait(f.t, limit)
	for line := range strings.Lines(string(list.Output().Bytes())) {
		var claim struct {
			Scope, Key string
			MayRunFor  float64 `json:"may_run_for"`
		}
		if json.Unmarshal([]byte(line), &claim) != nil || claim.Key == "" || claim.MayRunFor > 0 {
			continue
		}
		verb := "retry"
		if slices.Contains(f.effects(), claim.Key) {
			verb = "mark-done"
		}
		defer f.operate("events", verb, claim.Scope+":"+claim.Key, "--reason", "checked", "--yes").Wait(f.t, limit)
	}
}
