package agent

import (
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/transport/agentproto"
)

// calledAPI is the activity of a request to the test's HTTP server.
const calledAPI = "POST 127.0.0.1"

// pushedJob is the step that queues the tests' job.
const pushedJob = `queue App\Jobs\RunHandler`

// steps returns an event whose handler performs the steps in handlers/steps.php.
func steps(list string) harness.Event { return newEvent("steps", list) }

func ticketIn(mode agentproto.Mode, e harness.Event) *agentproto.Ticket {
	ticket := runTicket(e)
	ticket.Mode = mode
	return ticket
}

// attempt sends the ticket, and returns the outcome in a form such as "partial: insert entries".
// It lists no steps if the attempt was rolled back.
func (s *site) attempt(t *testing.T, e harness.Event, ticket *agentproto.Ticket) string {
	_, outcome, err := s.sendTicket(t, e, ticket)
	if err != nil {
		return err.Error()
	}
	for i := range outcome.Steps {
		outcome.Steps[i].Reason = "" // it depends on the versions of the libraries
	}
	if outcome.Result == agentproto.RolledBack {
		return string(outcome.Result)
	}
	return strings.TrimSuffix(string(outcome.Result)+": "+outcome.Steps.String(), ": ")
}

// attemptInBackground is like attempt, but does not wait for the outcome.
func (s *site) attemptInBackground(t *testing.T, e harness.Event, ticket *agentproto.Ticket) <-chan string {
	outcome := make(chan string, 1)
	go func() {
		defer close(outcome)
		outcome <- s.attempt(t, e, ticket)
	}()
	t.Cleanup(func() { <-outcome })
	return outcome
}

func (s *site) wantAttempt(t *testing.T, mode agentproto.Mode, e harness.Event, want string) {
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
			t.Run("kill after a plugin's call", s.testKillAfterCallFromPlugin)
			if db == postgres {
				t.Run("the largest report fits in the headers", s.testLargestReport)
				t.Run("an operator's retry must work", s.testRetryMustWork)
				t.Run("a dump of the app omits the key", s.testDumpOmitsKey)
			}
		})
	}
}

func (s *site) testOutcomesOfSteps(t *testing.T, db database) {
	const (
		nothing    = "rolled_back"
		wrote      = "partial: insert entries"
		called     = "partial: " + calledAPI
		cached     = "partial: wrote to the cache"
		unhooked   = "partial: loaded a library that the agent cannot monitor"
		mailed     = "partial: mail message"
		undone     = "partial: insert entries (rolled back), " + calledAPI
		unanswered = called + " (uncertain)"
		unsent     = "partial: mail message (not sent), insert entries"
		unqueued   = wrote + ", " + pushedJob + " (uncertain)"
	)
	for _, c := range []struct{ steps, track, transaction string }{
		{"read, abort:404", nothing, nothing},
		{"write:a, throw", wrote, nothing},
		{"begin, write:a, throw", nothing, nothing},
		{"unwritable log, throw", nothing, nothing},
		{"write:a, unwritable log, throw", wrote, nothing},
		{"begin, write:a, HTTP client, throw", undone, undone},
		{"database job, throw", "partial: " + pushedJob, nothing},
		{"dispatch, throw", "partial: " + pushedJob, nothing},
		{"begin, mail, roll back, throw", mailed, mailed},
		{"refused mail", nothing, nothing},
		{"begin, write:a, refused job", nothing, nothing},
		{"try:refused mail, write:a, throw", unsent, unsent},
		{"write:a, begin, refused job, commit, write:b", unqueued, unqueued},
		{"lock:file, unlock:file, throw", nothing, cached},
		{"lock:database, in middleware:unlock:database, throw", nothing, nothing},
		{"lock:redis, throw", "partial: took a cache lock and kept it", "partial: wrote to Redis"},

		{"GET, HEAD, Stripe GET, throw", nothing, nothing},
		{"update nothing, throttle:database, begin, write:a, roll back, GET, throw", nothing, nothing},
		{"write:a, GET, throw", wrote, wrote + ", GET 127.0.0.1"},
		{"write:a, Stripe GET, throw", wrote, wrote + ", GET api.stripe.com"},
		{"refused POST", unanswered, unanswered},
		{"write:a, after response:read, throw", wrote + ", left work to run after the response (uncertain)", nothing},

		{"curl GET, Twilio GET, throw", nothing, nothing},
		{"write:a, curl GET, throw", wrote, wrote + ", GET 127.0.0.1"},
		{"begin, write:a, curl, throw", undone, undone},
		{"Twilio, throw", called, called},
		{"Twilio with a wrong password, throw", called + " (rejected)", called + " (rejected)"},

		{"save session, throttle:database, throttle:database, throw", nothing, nothing},
		{"inline view, throw", nothing, nothing},
		{"add:database, throw", "partial: insert cache", nothing},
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
		s.wantAttempt(t, agentproto.Track, steps(c.steps), c.track)
		if slices.Contains(transactionDatabases, db) {
			s.wantAttempt(t, agentproto.Transaction, steps(c.steps), c.transaction)
		}
	}
}

func (s *site) testKillAfterCallFromPlugin(t *testing.T) {
	e := steps("register Composer, HTTP client")
	s.killAt(t, e, named("received"))
	s.attempt(t, e, ticketIn(agentproto.Track, e))
	s.wantAttempt(t, agentproto.Track, e, "partial: "+calledAPI+" (uncertain)")
}

func (s *site) testDumpOmitsKey(t *testing.T) {
	reversed := []byte(ticketKey) // the dump includes the request
	slices.Reverse(reversed)
	if response, _ := s.runDirectly(t, newEvent("dump the app", string(reversed))); string(response.Body) != "[true,false]" {
		t.Errorf("got %v, want a dump that contains the key's object but not its secret", response)
	}
}
