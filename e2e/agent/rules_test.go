package agent

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"oncegate/agent"
	"oncegate/e2e/harness"
)

// calledAPI is the activity of a request to the test's HTTP server.
const calledAPI = "called 127.0.0.1"

// steps returns an event whose handler performs the steps in handlers/steps.php.
func steps(list string) harness.Event { return newEvent("steps", list) }

func ticketIn(mode agent.Mode, e harness.Event) *agent.Ticket {
	ticket := runTicket(e)
	ticket.Mode = mode
	return ticket
}

// attempt sends the ticket, and returns the outcome in a form such as "partial: wrote to entries".
func (s *site) attempt(t *testing.T, e harness.Event, ticket *agent.Ticket) string {
	_, outcome, err := s.sendTicket(t, e, ticket)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSuffix(string(outcome.Result)+": "+outcome.Activity.String(), ": ")
}

// attemptInBackground is like attempt, but does not wait for the outcome.
func (s *site) attemptInBackground(t *testing.T, e harness.Event, ticket *agent.Ticket) <-chan string {
	outcome := make(chan string, 1)
	go func() {
		defer close(outcome)
		outcome <- s.attempt(t, e, ticket)
	}()
	t.Cleanup(func() { <-outcome })
	return outcome
}

func (s *site) wantAttempt(t *testing.T, mode agent.Mode, e harness.Event, want string) {
	t.Helper()
	if got := s.attempt(t, e, ticketIn(mode, e)); got != want {
		t.Errorf("%s under %s: got %q, want %q", e.Body, mode, got, want)
	}
}

// withSteps returns an event that has the ID of e, but performs other steps.
func withSteps(e harness.Event, list string) harness.Event {
	other := steps(list)
	return harness.Event{ID: e.ID, Body: []byte(strings.ReplaceAll(string(other.Body), other.ID, e.ID))}
}

func TestWhatCountsAsAChange(t *testing.T) {
	t.Parallel()
	for _, db := range databases {
		if !*whole && db != postgres {
			continue
		}
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			s := newSiteWithServices(t, db)
			s.installMarkerTable(t)
			t.Run("outcomes", func(t *testing.T) { s.testOutcomesOfSteps(t, db) })
			for _, mode := range db.modes() {
				t.Run("cache fills under "+string(mode), func(t *testing.T) { s.testCacheFills(t, mode) })
				t.Run("middleware under "+string(mode), func(t *testing.T) { s.testMiddlewareIsNotDeferred(t, mode) })
			}
			t.Run("same work as alone", func(t *testing.T) { s.testSameWorkAsAlone(t, db) })
			t.Run("cache expiry", s.testCacheExpiry)
			t.Run("kill after a plugin's call", s.testKillAfterCallFromPlugin)
			if db == postgres {
				t.Run("a dump of the app omits the key", s.testDumpOmitsKey)
			}
		})
	}
}

func (s *site) testOutcomesOfSteps(t *testing.T, db database) {
	const (
		nothing  = "rolled_back"
		wrote    = "partial: wrote to entries"
		called   = "partial: " + calledAPI
		both     = wrote + "; " + calledAPI
		cached   = "partial: wrote to the cache"
		unhooked = "partial: loaded a library that the agent cannot monitor"
		job      = `dispatched App\Jobs\RunHandler`
	)
	for _, c := range []struct{ steps, track, transaction string }{
		{"read, abort:404", nothing, nothing},
		{"write:a, throw", wrote, nothing},
		{"begin, write:a, throw", nothing, nothing},
		{"begin, write:a, HTTP client, throw", called, called},
		{"database job, throw", "partial: wrote to jobs; " + job, nothing},
		{"dispatch, throw", "partial: " + job, nothing},

		{"GET, HEAD, Stripe GET, throw", nothing, nothing},
		{"update nothing, throttle:database, begin, write:a, roll back, GET, throw", nothing, nothing},
		{"write:a, GET, throw", both, both},
		{"write:a, Stripe GET, throw", wrote + "; called api.stripe.com", wrote + "; called api.stripe.com"},
		{"refused POST", called, called},

		{"save session, throttle:database, throttle:database, throw", nothing, nothing},
		{"inline view, throw", nothing, nothing},
		{"add:database, throw", "partial: wrote to cache", nothing},
		{"put:file, throw", cached, cached},
		{"forget:file, throw", cached, cached},
		{"while remembering:put:file, throw", cached, cached},

		{"in middleware:write:metric, throw", nothing, nothing},
		{"in middleware:HTTP client, write:a, throw", wrote, nothing},
		{"in middleware:HTTP client, abort:422", nothing, nothing},
		{"in middleware:HTTP client, abort:200", "committed: " + calledAPI, "committed: " + calledAPI},

		{"register Composer, GET, throw", nothing, nothing},
		{"register Composer, HTTP client, throw", called, called},
		{"require Guzzle, HTTP client, throw", unhooked, unhooked},
	} {
		s.wantAttempt(t, agent.Track, steps(c.steps), c.track)
		if slices.Contains(transactionDatabases, db) {
			s.wantAttempt(t, agent.Transaction, steps(c.steps), c.transaction)
		}
	}
}

func (s *site) testCacheFills(t *testing.T, mode agent.Mode) {
	fills := []string{"remember:file", "remember:database", "remember forever:redis"}
	if harness.CurrentLaravel() {
		fills = append(fills, "flexible:database")
	}
	for _, fill := range fills {
		_, store, _ := strings.Cut(fill, ":")
		for _, c := range []struct {
			then, outcome string
			computed      int // by the attempt and one later request
		}{
			{"throw", "rolled_back", 2},
			{"read", "committed", 1},
			{"HTTP client, throw", "partial", 1},
			{"forget:" + store, "committed", 2},
		} {
			e := steps(fill + ", " + fill + ", " + c.then)
			outcome := s.attempt(t, e, ticketIn(mode, e))
			s.deliver(t, withSteps(e, fill))
			if computed := s.timesPassed(e, "computed"); computed != c.computed || !strings.HasPrefix(outcome, c.outcome) {
				t.Errorf("%s, then %s: got %q and %d computations, want %s and %d", fill, c.then, outcome, computed, c.outcome, c.computed)
			}
		}
	}
}

func (s *site) testSameWorkAsAlone(t *testing.T, db database) {
	handlers := []string{
		// These return without ending their transaction.
		"begin, Redis job, mail",
		"begin, insert unique, try:insert unique, Redis job",
		"begin, Redis job, commit, begin, write:undone",

		"while remembering:mail, begin, roll back, while remembering:mail",
		"begin, while remembering:write:a, begin, roll back, while remembering:write:a, commit",
		"begin, while remembering:HTTP client, roll back, while remembering:HTTP client",
		"HTTP client, begin, while remembering:mail, roll back, while remembering:mail",
		"begin, remember:database, roll back, remember:database",
	}
	if harness.CurrentLaravel() {
		handlers = append(handlers, "memoize:file, HTTP client, memoize:file")
	}
	work := func(e harness.Event) string {
		return fmt.Sprintf("rows %q, %d effects and %d computations", s.entries(t, e), s.countEffects(t, e), s.timesPassed(e, "computed"))
	}
	for _, handler := range handlers {
		control := steps(handler)
		s.deliver(t, control)
		want := work(control)
		for _, mode := range db.modes() {
			e := steps(handler)
			outcome := s.attempt(t, e, ticketIn(mode, e))
			if got := work(e); got != want || !strings.HasPrefix(outcome, "committed") {
				t.Errorf("%q under %s is %q with %s; alone it has %s", handler, mode, outcome, got, want)
			}
		}
	}
}

func (s *site) testMiddlewareIsNotDeferred(t *testing.T, mode agent.Mode) {
	for _, action := range []string{"mail", "Redis job"} {
		e := steps("in middleware:" + action + ", throw")
		s.wantAttempt(t, mode, e, "rolled_back")
		s.wantRowsAndEffects(t, action, e, "", 1)
	}
}

func (s *site) testCacheExpiry(t *testing.T) {
	e := steps("remember:database, throw")
	s.deliver(t, withSteps(e, "remember:database, expire entry"))
	const expired = "SELECT COUNT(*) FROM cache WHERE expiration = 1"
	before := s.query(t, expired)
	s.wantAttempt(t, agent.Track, e, "rolled_back")
	if after := s.query(t, expired); before != "1" || after != "0" {
		t.Errorf("the number of expired entries went from %s to %s, want from 1 to 0", before, after)
	}
}

func (s *site) testKillAfterCallFromPlugin(t *testing.T) {
	e := steps("register Composer, HTTP client")
	s.killAt(t, e, named("received"))
	s.attempt(t, e, ticketIn(agent.Track, e))
	s.wantAttempt(t, agent.Track, e, "partial: "+calledAPI)
}

func (s *site) testDumpOmitsKey(t *testing.T) {
	reversed := []byte(ticketKey) // the dump includes the request
	slices.Reverse(reversed)
	if response, _ := s.runDirectly(t, newEvent("dump the app", string(reversed)), false); string(response.Body) != "[true,false]" {
		t.Errorf("got %v, want a dump that contains the key's object but not its secret", response)
	}
}
