package consume

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/telemetry/fleet"
)

// useDefaults gives the queue the default settings, and the window of RabbitMQ.
func (f *fixture) useDefaults() {
	f.queue.Concurrency = 8
	f.queue.Tries = 10
	f.limits.Window = 4 * f.queue.Concurrency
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
			withFixture(t, func(f *fixture) {
				f.useDefaults()
				end := time.Now().Add(seconds * time.Second)
				f.response = func(name string, _ int) Verdict {
					if time.Now().Before(end) && !strings.HasPrefix(name, "ignored") {
						return Failed
					}
					return Done
				}
				for i := range seconds {
					f.publish(fmt.Sprint(prefixes[i%len(prefixes)], i))
					f.runFor(time.Second)
				}
				q := f.runFor(2 * lastBackoff)

				// In ten minutes, each worker of a plain consumer gives up on two messages and starts a third.
				if want := int64(2 * f.queue.Concurrency); q.Dead != want || q.Done != seconds-want {
					t.Errorf("%d messages are dead letters and %d are done, want %d and the rest", q.Dead, q.Done, want)
				}
				if extra, limit := len(f.with("try"))-seconds, 3*f.queue.Concurrency*f.queue.Tries; extra > limit {
					t.Errorf("got %d extra runs, want at most %d", extra, limit)
				}
			})
		})
	}
}

func TestKeysThatStartWithABadMessageMoveOn(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.useDefaults()
		f.failPoison()
		for key := range 6 {
			f.publish(fmt.Sprint(key, "/poison"))
		}
		for key := range 6 {
			f.publishMany(fmt.Sprint(key, "/"), 10)
		}
		if q := f.runFor(allTries); q.Dead != 6 || q.Done != 60 {
			t.Errorf("%d messages are dead letters and %d are done, want 6 and 60", q.Dead, q.Done)
		}
	})
}

func TestKeyWithARunOfBadMessagesMovesOn(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.useDefaults()
		f.failPoison()
		f.publishMany("a/poison", 6)
		f.publish("a/good")
		if q := f.runFor(6 * allTries); q.Dead != 6 || q.Done != 1 {
			t.Errorf("%d messages are dead letters and %d are done, want 6 and 1", q.Dead, q.Done)
		}
	})
}

func TestRunOfBadMessagesEndsAsDeadLetters(t *testing.T) {
	const bad = 3 * fixtureWindow
	for name, verdict := range map[string]Verdict{"the handler fails": Failed, "PHP crashes under the agent": Unknown} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.response = sequence(verdict)
				f.inspection = sequence(Unknown, Unknown, Unknown, Failed)
				f.publishMany("m", bad)
				if q := f.runFor(2 * time.Hour); q.Dead != bad {
					t.Errorf("%d of %d bad messages are dead letters", q.Dead, bad)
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
			withFixture(t, func(f *fixture) {
				f.useDefaults()
				f.inspection = sequence(Unknown)
				f.response = func(name string, n int) Verdict {
					if strings.HasPrefix(name, "good") {
						return Done
					}
					return sequence(c.verdicts...)(name, n)
				}
				for i := range f.queue.Concurrency {
					if m := f.publish(fmt.Sprint(c.message, i)); c.redriven {
						m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), false}
					}
				}
				f.runFor(tryTime / 2)
				f.publishMany("good", 100)
				want := int64(100)
				if c.keeps {
					want = 0
				}
				if q := f.runFor(10 * time.Second); q.Done != want {
					t.Errorf("%d of the messages behind them are done, want %d", q.Done, want)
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
			withFixture(t, func(f *fixture) {
				f.response = sequence(c.verdict)
				f.appIsDown = func() bool { return true }
				f.publishMany(c.message, 5000)
				if q := f.runFor(10 * time.Second); (q.State == fleet.QueueBreakerOpen) != c.opens || q.InFlight == 0 {
					t.Errorf("the state is %s with %d messages in flight; want an open breaker = %t", q.State, q.InFlight, c.opens)
				}
			})
		})
	}
}

func TestFailureOfTheHandlerClosesTheBreaker(t *testing.T) {
	withFixture(t, func(f *fixture) {
		reachable := time.Now().Add(time.Minute)
		f.response = func(string, int) Verdict {
			if time.Now().Before(reachable) {
				return Unsent
			}
			return Failed
		}
		f.publishMany("m", 10)
		if q := f.runFor(2 * time.Minute); q.Dead != 10 {
			t.Errorf("%d of 10 messages are dead letters", q.Dead)
		}
	})
}

func TestOutageCausesNoDeadLetters(t *testing.T) {
	const messages, outage = 200, 15 * time.Minute
	for name, verdict := range map[string]Verdict{"nothing can be sent": Unsent, "the app is down": Failed} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.appIsDown = f.failFor(outage, verdict)
				f.publishMany("gateway", messages)
				during := f.runFor(outage)
				if got, want := during.OpenFor, outage.Seconds(); got < want-10 || got > want {
					t.Errorf("the breaker has been open for %v seconds, want nearly %v", got, want)
				}
				if q := f.runFor(quickProbe + tryTime); q.State != fleet.QueueConsuming {
					t.Errorf("just after the outage, the state is %s", q.State)
				}
				if q := f.runFor(2 * time.Minute); q.Done != messages {
					t.Errorf("%d of %d messages are done", q.Done, messages)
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
			withFixture(t, func(f *fixture) {
				f.response = sequence(c.verdict)
				f.inspection = sequence(c.inspection)
				f.appIsDown = func() bool { return true }
				f.publishMany(c.message, 400)
				f.runFor(outage)
				const atTheStart = 12 // until the breaker opens, and while the delay grows
				if got, want := len(f.with("try")), int(outage/c.every); got < want || got > want+atTheStart {
					t.Errorf("got %d tries, want about %d", got, want)
				}
			})
		})
	}
}

func TestWrongCheckDoesNotKeepTheBreakerOpen(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.appIsDown = func() bool { return true }
		f.failFor(time.Second, Failed)
		f.publishMany("gateway", 100)
		if q := f.runFor(time.Minute); q.Done != 100 {
			t.Errorf("%d of 100 messages are done", q.Done)
		}
	})
}

func TestMessageNearTheBrokersLimitLeavesItDuringAnOutage(t *testing.T) {
	for want, parkErr := range map[string]error{"park old, ack old": nil, "park old, dead old": errUnavailable} {
		withFixture(t, func(f *fixture) {
			f.useDefaults()
			f.response = sequence(Unsent)
			f.parkErr = parkErr
			for i := range 2 * f.queue.Concurrency {
				f.publish(fmt.Sprint("waiting", i))
			}
			f.runFor(time.Minute)
			f.backlog <- &Message{Receipt: fixtureReceipt{f, "old"}, ID: "old", Body: []byte("old"), NearLimit: true}
			f.runFor(time.Second)
			f.want("old", want)
		})
	}
}
