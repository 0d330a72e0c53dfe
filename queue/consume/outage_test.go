package consume

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/telemetry/fleet"
)

// useDefaults gives the queue the default settings, and the window of RabbitMQ.
func (r *fixture) useDefaults() {
	r.queue.Concurrency = 8
	r.queue.Tries = 10
	r.limits.Window = 4 * r.queue.Concurrency
}

// allTries is the longest time that a message needs for the default tries, including jitter.
const allTries = 5 * time.Minute

func TestFailingHandlerStallsTheQueue(t *testing.T) {
	const seconds = 600
	for name, prefixes := range map[string][]string{
		"every message fails":  {"m"},
		"half of them succeed": {"m", "ignored"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.useDefaults()
				end := time.Now().Add(seconds * time.Second)
				r.response = func(name string, _ int) Verdict {
					if time.Now().Before(end) && !strings.HasPrefix(name, "ignored") {
						return Failed
					}
					return Done
				}
				for i := range seconds {
					r.publish(fmt.Sprint(prefixes[i%len(prefixes)], i))
					r.runFor(time.Second)
				}
				s := r.runFor(2 * lastBackoff)

				// In ten minutes, each worker of a plain consumer gives up on two messages and starts a third.
				if want := int64(2 * r.queue.Concurrency); s.Dead != want || s.Done != seconds-want {
					t.Errorf("%d messages are dead letters and %d are done, want %d and the rest", s.Dead, s.Done, want)
				}
				if extra, limit := len(r.with("try"))-seconds, 3*r.queue.Concurrency*r.queue.Tries; extra > limit {
					t.Errorf("got %d extra runs, want at most %d", extra, limit)
				}
			})
		})
	}
}

func TestKeysThatStartWithABadMessageMoveOn(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.useDefaults()
		r.failPoison()
		for key := range 6 {
			r.publish(fmt.Sprint(key, "/poison"))
		}
		for key := range 6 {
			r.publishMany(fmt.Sprint(key, "/"), 10)
		}
		if s := r.runFor(allTries); s.Dead != 6 || s.Done != 60 {
			t.Errorf("%d messages are dead letters and %d are done, want 6 and 60", s.Dead, s.Done)
		}
	})
}

func TestKeyWithARunOfBadMessagesMovesOn(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.useDefaults()
		r.failPoison()
		r.publishMany("a/poison", 6)
		r.publish("a/good")
		if s := r.runFor(6 * allTries); s.Dead != 6 || s.Done != 1 {
			t.Errorf("%d messages are dead letters and %d are done, want 6 and 1", s.Dead, s.Done)
		}
	})
}

func TestRunOfBadMessagesEndsAsDeadLetters(t *testing.T) {
	const bad = 3 * fixtureWindow
	for name, verdict := range map[string]Verdict{"the handler fails": Failed, "PHP crashes under the agent": Unknown} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.response = sequence(verdict)
				r.inspection = sequence(Unknown, Unknown, Unknown, Failed)
				r.publishMany("m", bad)
				if s := r.runFor(2 * time.Hour); s.Dead != bad {
					t.Errorf("%d of %d bad messages are dead letters", s.Dead, bad)
				}
			})
		})
	}
}

func TestWhichMessagesKeepTheirPlace(t *testing.T) {
	for name, c := range map[string]struct {
		message  string
		verdicts []Verdict
		redriven bool
		keeps    bool
	}{
		"a failure that counts":         {message: "m", verdicts: []Verdict{Failed}, keeps: true},
		"a rejection":                   {message: "invalid", verdicts: []Verdict{Failed}},
		"a failure with a redrive":      {message: "m", verdicts: []Verdict{Failed}, redriven: true},
		"a wait for another replica":    {message: "m", verdicts: []Verdict{Busy}},
		"a wait after a failure":        {message: "m", verdicts: []Verdict{Failed, Busy}},
		"a wait for the agent's marker": {message: "m", verdicts: []Verdict{Unknown}},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.useDefaults()
				r.inspection = sequence(Unknown)
				r.response = func(name string, n int) Verdict {
					if strings.HasPrefix(name, "good") {
						return Done
					}
					return sequence(c.verdicts...)(name, n)
				}
				for i := range r.queue.Concurrency {
					if m := r.publish(fmt.Sprint(c.message, i)); c.redriven {
						m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), false}
					}
				}
				r.runFor(tryTime / 2)
				r.publishMany("good", 100)
				want := int64(100)
				if c.keeps {
					want = 0
				}
				if s := r.runFor(10 * time.Second); s.Done != want {
					t.Errorf("%d of the messages behind them are done, want %d", s.Done, want)
				}
			})
		})
	}
}

func TestWhatOpensTheBreaker(t *testing.T) {
	for name, c := range map[string]struct {
		message string
		verdict Verdict
		opens   bool
	}{
		"nothing can be sent":             {"m", Unsent, true},
		"the app is down":                 {"gateway", Failed, true},
		"the key rule matches no message": {"m", Invalid, true},
		"attempts end held":               {"m", Unknown, true},
		"the handler fails":               {"m", Failed, false},
		"the handler rejects messages":    {"invalid", Failed, false},
		"messages were already held":      {"m", Held, false},
		"messages are running elsewhere":  {"m", Busy, false},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.response = sequence(c.verdict)
				r.appIsDown = func() bool { return true }
				r.publishMany(c.message, 5000)
				if s := r.runFor(10 * time.Second); (s.State == fleet.QueueBreakerOpen) != c.opens || s.InFlight == 0 {
					t.Errorf("the state is %s with %d messages in flight; want an open breaker = %t", s.State, s.InFlight, c.opens)
				}
			})
		})
	}
}

func TestFailureOfTheHandlerClosesTheBreaker(t *testing.T) {
	withFixture(t, func(r *fixture) {
		reachable := time.Now().Add(time.Minute)
		r.response = func(string, int) Verdict {
			if time.Now().Before(reachable) {
				return Unsent
			}
			return Failed
		}
		r.publishMany("m", 10)
		if s := r.runFor(2 * time.Minute); s.Dead != 10 {
			t.Errorf("%d of 10 messages are dead letters", s.Dead)
		}
	})
}

func TestOutageCausesNoDeadLetters(t *testing.T) {
	const messages, outage = 200, 15 * time.Minute
	for name, verdict := range map[string]Verdict{"nothing can be sent": Unsent, "the app is down": Failed} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.appIsDown = r.failFor(outage, verdict)
				r.publishMany("gateway", messages)
				during := r.runFor(outage)
				if got, want := during.OpenFor, outage.Seconds(); got < want-10 || got > want {
					t.Errorf("the breaker has been open for %v seconds, want nearly %v", got, want)
				}
				if s := r.runFor(quickProbe + tryTime); s.State != fleet.QueueConsuming {
					t.Errorf("just after the outage, the state is %s", s.State)
				}
				if s := r.runFor(2 * time.Minute); s.Done != messages {
					t.Errorf("%d of %d messages are done", s.Done, messages)
				}
			})
		})
	}
}

func TestPaceOfProbes(t *testing.T) {
	const outage = 10 * time.Minute
	for name, c := range map[string]struct {
		message             string
		verdict, inspection Verdict
		every               time.Duration
	}{
		"nothing can be sent":   {message: "m", verdict: Unsent, every: quickProbe},
		"the app is down":       {message: "gateway", verdict: Failed, every: slowProbe},
		"attempts end held":     {message: "m", verdict: Unknown, inspection: Held, every: slowProbe},
		"attempts may end held": {message: "m", verdict: Unknown, inspection: Unknown, every: slowProbe},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.response = sequence(c.verdict)
				r.inspection = sequence(c.inspection)
				r.appIsDown = func() bool { return true }
				r.publishMany(c.message, 400)
				r.runFor(outage)
				const atTheStart = 12 // until the breaker opens, and while the delay grows
				if got, want := len(r.with("try")), int(outage/c.every); got < want || got > want+atTheStart {
					t.Errorf("got %d tries, want about %d", got, want)
				}
			})
		})
	}
}

func TestWrongCheckDoesNotKeepTheBreakerOpen(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.appIsDown = func() bool { return true }
		r.failFor(time.Second, Failed)
		r.publishMany("gateway", 100)
		if s := r.runFor(time.Minute); s.Done != 100 {
			t.Errorf("%d of 100 messages are done", s.Done)
		}
	})
}
