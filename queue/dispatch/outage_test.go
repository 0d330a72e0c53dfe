package dispatch_test

import (
	"testing"
	"time"

	"oncegate/config"
	"oncegate/lock"
)

// The presets of a verified and an unverified route.
const verified, unverified = "stripe", "mollie-classic"

// useDefaults gives the fixture the settings of a route that sets only its preset and mode: inbox.
func (r *fixture) useDefaults(preset string) {
	c, err := config.Load(config.Options{
		Env:   []string{"ONCEGATE_STATE_DIR=/srv", "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only"},
		Flags: config.Flags{Mode: "inbox", Upstream: "http://127.0.0.1:8000", Routes: []string{preset + "=/webhook"}},
	})
	r.must(err)
	r.settings = c.Routes[0].Inbox
	r.policy.Attempts = c.Routes[0].MaxUnknownAttempts
	r.policy.OnUnknown = lock.RetryUnknown
}

func TestTenMinuteOutageHoldsNothingInAQuietInbox(t *testing.T) {
	for events := 1; events <= 3; events++ {
		bubble(t, func(r *fixture) {
			r.useDefaults(verified)
			r.respondWith(serverError)
			r.replica().accept(numbered("e", events)...)
			r.after(10 * time.Minute)
			r.respondWith(done)
			r.after(15 * time.Minute)
			for _, id := range numbered("e", events) {
				r.expectState(id, lock.StateDone)
			}
		})
	}
}

// The app responds with a success to the types that it ignores, which hides the outage.
func TestTenMinuteOutageHoldsNothingBesideIgnoredEvents(t *testing.T) {
	for _, failure := range []lock.Outcome{serverError, timedOut} {
		for _, events := range []int{1, 2, 8} {
			for _, gap := range []time.Duration{5 * time.Second, 2 * time.Minute} {
				bubble(t, func(r *fixture) {
					r.useDefaults(verified)
					r.fails("payment", failure)
					p := r.replica()
					p.accept(numbered("payment", events)...)
					for _, id := range numbered("ignored", int(10*time.Minute/gap)) {
						r.after(gap)
						p.accept(id)
					}
					r.respondWith(done)
					r.after(35 * time.Minute)
					for _, id := range numbered("payment", events) {
						r.expectState(id, lock.StateDone)
					}
				})
			}
		}
	}
}

func TestEventThatAlwaysFailsRunsThreeTimes(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.useDefaults(verified)
		r.respondWith(serverError)
		r.replica().accept("e")
		r.expectRuns(15*time.Second, "e", "e")
		r.expectRuns(time.Hour, "e")
		r.expectState("e", lock.StateUnknown)
	})
}

func TestForgeriesDoNotDelayAnUnverifiedInbox(t *testing.T) {
	for _, response := range []lock.Outcome{serverError, rejected} {
		bubble(t, func(r *fixture) {
			r.useDefaults(unverified)
			r.fails("forged", response)
			p := r.replica()
			p.accept(numbered("forged", 30)...)
			r.after(time.Second)
			if p.Status()["stripe"].BreakerOpen {
				r.Error("the breaker is open")
			}
			p.accept("genuine", "forged again")
			r.after(time.Second)
			r.expectState("genuine", lock.StateDone)
		})
	}
}

func TestResponseToAForgeryClosesTheBreaker(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.useDefaults(unverified)
		r.respondWith(unsent)
		p := r.replica()
		p.accept(numbered("forged", 100)...)
		p.accept("genuine", "forged again")
		r.after(time.Minute)
		if !p.Status()["stripe"].BreakerOpen {
			r.Error("the breaker is closed, although the app is down")
		}
		r.fails("forged", serverError)
		r.after(15 * time.Second)
		r.expectState("genuine", lock.StateDone)
	})
}

func TestLongOutageHoldsNothingInAnUnverifiedInbox(t *testing.T) {
	for _, failure := range []lock.Outcome{serverError, timedOut, rejected} {
		bubble(t, func(r *fixture) {
			r.useDefaults(unverified)
			r.policy.Retention = 24 * time.Hour
			r.respondWith(failure)
			p := r.replica()
			for _, id := range numbered("e", 30) {
				p.accept(id)
				r.after(2 * time.Minute)
			}
			r.respondWith(done)
			r.after(70 * time.Minute)
			for _, id := range numbered("e", 30) {
				r.expectState(id, lock.StateDone)
			}
		})
	}
}
