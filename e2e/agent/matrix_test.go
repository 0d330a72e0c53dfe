package agent

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

const (
	// purchaseRows are the rows that one complete run of the "purchase" handler leaves.
	purchaseRows = "payment enrolment receipt"
	// crashAppLimit is a short app_limit. oncegate waits this long before it retries an attempt that
	// got no response.
	crashAppLimit = 4 * time.Second
)

// A handler that only writes to the database must take effect exactly once, wherever it is
// interrupted. Its event must not be held.
func TestInterruptedWebhookTakesEffectOnce(t *testing.T) {
	t.Parallel()
	// Without -whole, test each database, server and mode at least once.
	sample := []string{string(postgres) + ",PHP-FPM,inbox", string(mariaDB) + ",PHP-FPM,enforce", string(postgres) + ",mod_php,enforce"}
	for _, db := range transactionDatabases {
		for _, server := range []string{"PHP-FPM", "mod_php"} {
			for _, mode := range []string{"enforce", "inbox"} {
				name := fmt.Sprintf("%s,%s,%s", db, server, mode)
				if !*whole && !slices.Contains(sample, name) {
					continue
				}
				modPHP := server == "mod_php"
				if modPHP && !harness.HasModPHP() {
					continue // the installed mod_php is too old for it
				}
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					m := newWebhookMatrix(t, siteOptions{database: db, modPHP: modPHP}, mode)
					t.Run("killed", m.testKilled)
					t.Run("killed and store wiped", m.testStoreWiped)
					t.Run("frozen", m.testFrozen)
					t.Run("two attempts at once", m.testTwoAttempts)
				})
			}
		}
	}
}

// Without a transaction, killing the handler repeats its writes or leaves the event held. This is
// the control for TestInterruptedWebhookTakesEffectOnce.
func TestKilledWebhookWithoutTransactionIsRepeatedOrHeld(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	for _, c := range []struct{ policy, point, status, rows string }{
		{"retry", "end", "done", purchaseRows + " " + purchaseRows},
		{"retry", "after update", "done", "cart payment " + purchaseRows},
		{"hold", "after update", "held", "cart payment"},
	} {
		t.Run(c.policy+","+c.point, func(t *testing.T) {
			t.Parallel()
			g := s.newGate(t, gateOptions{mode: agentproto.Off, route: []string{"on_unknown: " + c.policy}})
			e := newEvent("purchase", false)
			s.killAt(t, e, named(c.point))
			g.deliverUntilSettled(t, e)
			if status, rows := g.statusOf(t, e), s.entries(t, e); status != c.status || rows != c.rows {
				t.Errorf("the event is %s with the rows %q, want %s with %q", status, rows, c.status, c.rows)
			}
		})
	}
}

func TestRolledBackAttemptsAreNeverHeld(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	g := s.newGate(t, gateOptions{appLimit: crashAppLimit})
	e := newEvent("purchase", true)
	for range 4 { // one more than the default limit on unknown outcomes
		s.killAt(t, e, named("end"))
	}
	g.deliverUntilDone(t, e)
	s.wantEntries(t, e, purchaseRows)
}

// An interruption is a place at which a test interrupts the "purchase" handler.
type interruption struct {
	ownTransaction bool
	index          int
	name           string
}

// A webhookMatrix tests one combination of database, web server and route mode.
type webhookMatrix struct {
	*site
	options gateOptions
	gate    *gate
	places  []interruption
}

func newWebhookMatrix(t *testing.T, o siteOptions, mode string) *webhookMatrix {
	t.Helper()
	m := &webhookMatrix{site: newSite(t, o)}
	m.aroundCommit(t, `\App\Probe::point('before COMMIT');`, `\App\Probe::point('after COMMIT');`)
	m.options = gateOptions{appLimit: crashAppLimit, route: []string{"mode: " + mode}}
	if mode == "inbox" {
		m.options.route = append(m.options.route, "schedule: [200ms]")
	}
	m.gate = m.startGate(t, m.options)
	m.gate.deliverUntilDone(t, newEvent("nothing"))

	for _, ownTransaction := range []bool{false, true} {
		e := newEvent("purchase", ownTransaction)
		m.wantAtomic(t, e)
		m.awaitExits(t, e)
		for i, name := range m.points(e) {
			m.places = append(m.places, interruption{ownTransaction, i, name})
		}
	}
	return m
}

// sample returns the places at which to interrupt the handler: those with the given names, or all
// of them if -whole is set.
func (m *webhookMatrix) sample(t *testing.T, names ...string) []interruption {
	t.Helper()
	places := slices.DeleteFunc(slices.Clone(m.places), func(at interruption) bool {
		return !*whole && !slices.Contains(names, at.name)
	})
	if len(places) < len(names) {
		t.Fatalf("the handler passes %v, which lacks some of %q", m.places, names)
	}
	t.Logf("interrupting %d runs", len(places))
	return places
}

// killEach sends a new event to g for each of the places, and kills PHP when the handler reaches
// that place. It returns the events.
func (m *webhookMatrix) killEach(t *testing.T, g *gate, places []interruption) (events []harness.Event) {
	t.Helper()
	for _, at := range places {
		e := newEvent("purchase", at.ownTransaction)
		g.deliverUntilReached(t, e, m.killAt(t, e, numbered(at.index)))
		if rows := m.entries(t, e); rows != "" && rows != purchaseRows {
			t.Errorf("a kill at %+v left half of the work: %q", at, rows)
		}
		events = append(events, e)
		// Deliver a successful event, so that repeated kills do not open the inbox's circuit breaker.
		g.deliverUntilDone(t, newEvent("nothing"))
	}
	return events
}

func (m *webhookMatrix) testKilled(t *testing.T) {
	for _, e := range m.killEach(t, m.gate, m.sample(t, "after update", "committed", "before COMMIT", "after COMMIT")) {
		m.gate.deliverUntilDone(t, e)
		m.wantEntries(t, e, purchaseRows)
	}
}

func (m *webhookMatrix) testStoreWiped(t *testing.T) {
	// Simulate a wiped store: kill the first attempts behind a separate oncegate process, and retry
	// the events through m.gate. The long app_limit keeps the first process from retrying them.
	first := m.startGate(t, gateOptions{appLimit: 10 * time.Minute, route: m.options.route})
	events := m.killEach(t, first, m.sample(t, "committed", "after COMMIT"))
	first.Kill(t)
	for _, e := range events {
		m.gate.deliverUntilDone(t, e)
		m.wantEntries(t, e, purchaseRows)
	}
}

// testFrozen pauses the handler until oncegate has timed out and tried the event again, and then
// lets the handler continue.
func (m *webhookMatrix) testFrozen(t *testing.T) {
	for _, at := range m.sample(t, "committed") {
		e := newEvent("purchase", at.ownTransaction)
		reached, resume := m.freezeAt(t, e, numbered(at.index))
		m.gate.deliverUntilReached(t, e, reached)
		m.gate.deliverUntilDone(t, e)
		resume()
		m.gate.deliverUntilDone(t, e)
		m.awaitExits(t, e)
		m.wantEntries(t, e, purchaseRows)
		m.gate.deliverUntilDone(t, newEvent("nothing")) // a success keeps the inbox's circuit breaker closed
	}
}

// testTwoAttempts sends each event through two oncegate processes with separate stores, so only
// the marker keeps the event from taking effect twice.
func (m *webhookMatrix) testTwoAttempts(t *testing.T) {
	other := m.startGate(t, m.options)
	var events []harness.Event
	for _, at := range m.sample(t, "after update") {
		e := newEvent("purchase", at.ownTransaction)
		reached, resume := m.freezeAt(t, e, numbered(at.index))
		m.gate.deliverUntilReached(t, e, reached)
		other.deliverUntil(t, e, func(c claimView) bool { return c.Attempt > 0 && c.Status != "running" })
		resume()
		m.gate.deliverUntilDone(t, e)
		other.deliverUntilDone(t, newEvent("nothing")) // a success keeps the inbox's circuit breaker closed
		events = append(events, e)
	}
	for _, e := range events {
		other.deliverUntilDone(t, e)
		m.awaitExits(t, e)
		m.wantEntries(t, e, purchaseRows)
	}
}

// awaitExits waits until every run of the "purchase" handler for the event has ended.
func (s *site) awaitExits(t *testing.T, e harness.Event) {
	t.Helper()
	testenv.Eventually(t, "every run of "+e.ID+" has ended", func() bool {
		return s.timesPassed(e, "exit") == s.timesPassed(e, "start")
	})
}

func (s *site) timesPassed(e harness.Event, name string) int {
	return len(slices.DeleteFunc(s.points(e), func(passed string) bool { return passed != name }))
}

func (s *site) wantEntries(t *testing.T, e harness.Event, want string) {
	t.Helper()
	if got := s.entries(t, e); got != want {
		t.Errorf("%s has the rows %q, want %q; PHP passed %q", e.ID, got, want, s.points(e))
	}
}

// aroundCommit inserts PHP statements before and after the COMMIT in the site's copy of the
// agent. Call it before the first request.
func (s *site) aroundCommit(t *testing.T, before, after string) {
	t.Helper()
	const commit = "$this->changes->pending->commit(fn () => $this->db->commit());"
	path := s.agentDir + "/Agent/Modes/Transaction.php"
	source, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(source), commit) {
		t.Fatalf("cannot find %s in %s (error: %v)", commit, path, err)
	}
	writeFile(t, path, strings.ReplaceAll(string(source), commit, before+commit+after))
}

// A claimView contains the fields of an event in the admin API that these tests need.
type claimView struct {
	Status  string
	Attempt int
}

// claimOf returns the event's claim, or the zero value if there is none.
func (g *gate) claimOf(t *testing.T, e harness.Event) claimView {
	t.Helper()
	token, err := os.ReadFile(g.StateDir + "/admin.token")
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, g.Admin+"/v1/events?route=stripe&key="+e.ID, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	response := g.sender.Do(request)
	var page struct{ Events []claimView }
	if err := json.Unmarshal(response.Body, &page); err != nil || !response.OK() {
		t.Fatalf("the admin API returned %v", response)
	}
	if len(page.Events) == 0 {
		return claimView{}
	}
	return page.Events[0]
}

func (g *gate) statusOf(t *testing.T, e harness.Event) string {
	t.Helper()
	return g.claimOf(t, e).Status
}

// deliverUntil waits until the event's claim meets the condition. Like a provider, it repeats
// the delivery until it receives a 2xx. The test fails if the event is held.
func (g *gate) deliverUntil(t *testing.T, e harness.Event, condition func(claimView) bool) {
	t.Helper()
	var response harness.Response
	deadline := time.Now().Add(2 * testenv.WaitLimit)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		if !response.OK() {
			response = g.deliver(t, e)
		}
		claim := g.claimOf(t, e)
		if claim.Status == "held" || time.Now().After(deadline) {
			t.Fatalf("%s is %+v; its last delivery got %v", e.ID, claim, response)
		}
		if condition(claim) {
			return
		}
		time.Sleep(pause)
	}
}

func (g *gate) deliverUntilDone(t *testing.T, e harness.Event) {
	t.Helper()
	g.deliverUntil(t, e, func(c claimView) bool { return c.Status == "done" })
}

// deliverUntilReached sends the event until PHP reaches a breakpoint. On a busy machine, the
// first ticket can expire before PHP reads it.
func (g *gate) deliverUntilReached(t *testing.T, e harness.Event, reached <-chan struct{}) {
	t.Helper()
	for deadline := time.Now().Add(2 * testenv.WaitLimit); time.Now().Before(deadline); {
		g.deliverInBackground(t, e)
		select {
		case <-reached:
			return
		case <-time.After(crashAppLimit):
		}
	}
	t.Fatalf("%s did not reach its breakpoint, and is %+v", e.ID, g.claimOf(t, e))
}
