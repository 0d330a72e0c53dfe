package faults

import (
	"context"
	"net/http"
	"testing"

	"oncegate/admin"
	"oncegate/internal/testenv"
)

// An Account is what one replica tells an operator about the events at the end of a scenario.
type Account struct {
	Gate   int
	Events map[string]admin.Event
	// Repeats is the set of events that the replica lists as having possibly taken effect twice.
	Repeats map[string]bool
}

// account asks g about the events. It waits for the store to recover from the last fault.
func (g *gate) account(t *testing.T) Account {
	list := func(filter string) []admin.Event {
		var page admin.Page
		testenv.Eventually(t, "the replica lists the events", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), testenv.WaitLimit/4)
			defer cancel()
			return g.operate(ctx, http.MethodGet, "/v1/events?limit=10000"+filter, nil, &page) == nil
		})
		return page.Events
	}
	a := Account{Gate: g.number, Events: map[string]admin.Event{}, Repeats: map[string]bool{}}
	for _, e := range list("") {
		a.Events[eventOf(e.Key)] = e
	}
	for _, e := range list("&may_have_effect=" + admin.EffectTwice) {
		a.Repeats[eventOf(e.Key)] = true
	}
	return a
}

// history compares each replica's account of an event with the ledger. A killed replica loses log
// entries, so its number of runs may be a lower bound.
func (c *checker) history(event string) {
	received := len(c.runs[event]) + c.Ignored[event] // oncegate cannot know that the app ignores them
	effects := 0
	for _, r := range c.runs[event] {
		if !r.Effect.IsZero() {
			effects++
		}
	}
	for _, a := range c.Accounts {
		e := a.Events[event]
		// A request that got no response may have been lost on its way. A worker reports an attempt
		// as its own run, even if it could not call the app.
		most := received + e.Unanswered + c.unansweredBatches(event)
		if c.Workers {
			most = e.Attempt
		}
		switch {
		case e.Runs > most, e.Runs < received && !e.RunsAtLeast:
			c.violated(RunsReported, event, "gate %d reports %d runs (at least: %t), and the app had %d", a.Gate, e.Runs, e.RunsAtLeast, received)
		case effects > 1 && !a.Repeats[event]:
			c.violated(RepeatsListed, event, "gate %d does not list the event, which had %d effects", a.Gate, effects)
		case a.Repeats[event] && e.Runs < 2 && !e.RunsAtLeast:
			c.violated(RepeatsListed, event, "gate %d lists the event, which had exactly %d runs", a.Gate, e.Runs)
		}
	}
}

// unansweredBatches returns how many whole batches of the event's group had a done event, and got
// no response. They are not attempts of the done event, so its claim does not count them.
func (c *checker) unansweredBatches(event string) (n int) {
	for _, l := range c.Log {
		sameGroup := numberOf(l.Event)/groupSize == numberOf(event)/groupSize
		if sameGroup && l.Repeats > 0 && (l.Error == "broken" || l.Error == "timeout") {
			n++
		}
	}
	return n
}
