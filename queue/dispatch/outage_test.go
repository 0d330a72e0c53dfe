package dispatch_test

import (
	"testing"
	"time"

	"oncegate/config/configfile"
	"oncegate/lock"
)

// The presets of a verified and an unverified route.
const verified, unverified = "stripe", "mollie-classic"

// useDefaults gives the fixture the settings of a route that sets only its preset and mode: inbox.
func (f *fixture) useDefaults(preset string) {
	c, err := configfile.Load(configfile.Options{
		Env:   []string{"ONCEGATE_STATE_DIR=/srv", "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only"},
		Flags: configfile.Flags{Mode: "inbox", Upstream: "http://127.0.0.1:8000", Routes: []string{preset + "=/webhook"}},
	})
	f.must(err)
	f.settings = c.Routes[0].Inbox
	f.policy.Attempts = c.Routes[0].MaxUnknownAttempts
	f.policy.OnUnknown = lock.RetryUnknown
}

func TestTenMinuteOutageHoldsNothingInAQuietInbox(t *testing.T) {
	for events := 1; events <= 3; events++ {
		bubble(t, func(f *fixture) {
			f.useDefaults(verified)
			f.respondWith(serverError)
			f.replica().accept(numbered("e", events)...)
			f.after(10 * time.Minute)
			f.respondWith(done)
			f.after(15 * time.Minute)
			for _, id := range numbered("e", events) {
				f.expectState(id, lock.StateDone)
			}
		})
	}
}

// The app responds with a success to the types that it ignores, which hides the outage.
func TestTenMinuteOutageHoldsNothingBesideIgnoredEvents(t *testing.T) {
	for _, failure := range []lock.Outcome{serverError, timedOut} {
		for _, events := range []int{1, 2, 8} {
			for _, gap := range []time.Duration{5 * time.Second, 2 * time.Minute} {
				bubble(t, func(f *fixture) {
					f.useDefaults(verified)
					f.fails("payment", failure)
					r := f.replica()
					r.accept(numbered("payment", events)...)
					for _, id := range numbered("ignored", int(10*time.Minute/gap)) {
						f.after(gap)
						r.accept(id)
					}
					f.respondWith(done)
					f.after(35 * time.Minute)
					for _, id := range numbered("payment", events) {
						f.expectState(id, lock.StateDone)
					}
				})
			}
		}
	}
}

func TestEventThatAlwaysFailsRunsThreeTimes(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.useDefaults(verified)
		f.respondWith(serverError)
		f.replica().accept("e")
		f.expectRuns(15*time.Second, "e", "e")
		f.expectRuns(time.Hour, "e")
		f.expectState("e", lock.StateUnknown)
	})
}

func TestForgeriesDoNotDelayAnUnverifiedInbox(t *testing.T) {
	for _, response := range []lock.Outcome{serverError, rejected} {
		bubble(t, func(f *fixture) {
			f.useDefaults(unverified)
			f.fails("forged", response)
			r := f.replica()
			r.accept(numbered("forged", 30)...)
			f.after(time.Second)
			if r.Status()["stripe"].BreakerOpen {
				f.Error("the breaker is open")
			}
			r.accept("genuine", "forged again")
			f.after(time.Second)
			f.expectState("genuine", lock.StateDone)
		})
	}
}

func TestResponseToAForgeryClosesTheBreaker(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.useDefaults(unverified)
		f.respondWith(unsent)
		r := f.replica()
		r.accept(numbered("forged", 100)...)
		r.accept("genuine", "forged again")
		f.after(time.Minute)
		if !r.Status()["stripe"].BreakerOpen {
			f.Error("the breaker is closed, although the app is down")
		}
		f.fails("forged", serverError)
		f.after(15 * time.Second)
		f.expectState("genuine", lock.StateDone)
	})
}

func TestLongOutageHoldsNothingInAnUnverifiedInbox(t *testing.T) {
	for _, failure := range []lock.Outcome{serverError, timedOut, rejected} {
		bubble(t, func(f *fixture) {
			f.useDefaults(unverified)
			f.policy.Retention = 24 * time.Hour
			f.respondWith(failure)
			r := f.replica()
			for _, id := range numbered("e", 30) {
				r.accept(id)
				f.after(2 * time.Minute)
			}
			f.respondWith(done)
			f.after(70 * time.Minute)
			for _, id := range numbered("e", 30) {
				f.expectState(id, lock.StateDone)
			}
		})
	}
}
