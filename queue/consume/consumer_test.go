package consume

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/lock/memlock"
	"oncegate/queue/dispatch"
	"oncegate/queue/internal/circuit"
	"oncegate/telemetry/fleet"
)

func TestMessageOutcomes(t *testing.T) {
	plain := func(*fixture, *Message) {}
	redriven := func(_ *fixture, m *Message) { m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt)} }
	for name, c := range map[string]struct {
		prepare  func(*fixture, *Message)
		verdicts []Verdict
		want     string
	}{
		"done":                                {plain, []Verdict{Done}, "try m, ack m"},
		"duplicate":                           {plain, []Verdict{Duplicate}, "try m, ack m"},
		"waiting does not count as a try":     {plain, []Verdict{Failed, Busy, Unsent, Failed, Done}, "try m, try m, try m, try m, try m, ack m"},
		"a 503 does not count as a try":       {plain, []Verdict{Deferred, Deferred, Failed, Done}, "try m, try m, try m, try m, ack m"},
		"tries are exhausted":                 {plain, []Verdict{Failed}, "try m, try m, try m, dead m"},
		"an unknown outcome is parked":        {plain, []Verdict{Unknown}, "try m, try m, try m, park m, ack m"},
		"held":                                {plain, []Verdict{Held}, "try m, park m, ack m"},
		"invalid":                             {plain, []Verdict{Invalid}, "try m, dead m"},
		"invalid with a schema ID":            {func(_ *fixture, m *Message) { m.SchemaID = "7" }, []Verdict{Invalid}, "try m, park m rejected, ack m"},
		"dead-lettering fails":                {func(r *fixture, _ *Message) { r.deadLetterErr = errUnavailable }, []Verdict{Invalid}, "try m, dead m, park m rejected, ack m"},
		"an unreadable message is not parked": {func(r *fixture, m *Message) { r.deadLetterErr, m.Err = errUnavailable, errUnavailable }, []Verdict{Invalid, Duplicate}, "try m, dead m, try m, ack m"},
		"parking fails":                       {func(r *fixture, _ *Message) { r.parkErr = errUnavailable }, []Verdict{Held, Done}, "try m, park m, try m, ack m"},
		"too old":                             {func(r *fixture, _ *Message) { r.queue.ParkAfter = time.Second }, []Verdict{Failed}, "try m, try m, park m, ack m"},
		"blocks too many later messages":      {func(_ *fixture, m *Message) { m.Receipt = overdueReceipt{m.Receipt} }, []Verdict{Unsent, Failed}, "try m, try m, park m, ack m"},
		"only failures are redriven":          {redriven, []Verdict{Busy, Unsent, Unknown, Failed}, "try m, try m, try m, try m, redrive m"},
		"tombstone":                           {func(_ *fixture, m *Message) { m.Tombstone = true }, []Verdict{Done}, "ack m"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(r *fixture) {
				r.response = sequence(c.verdicts...)
				c.prepare(r, r.publish("m"))
				r.runFor(time.Minute)
				r.want("", c.want)
			})
		})
	}
}

func TestMessageThatMustPauseIsParked(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.response = sequence(Failed)
		r.publish("pausing")
		r.runFor(time.Minute)
		r.want("", "try pausing, park pausing, ack pausing")
	})
}

func TestOrderingIsPerObject(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.response = func(name string, n int) Verdict {
			if name == "a/1" && n == 1 {
				return Failed
			}
			return Done
		}
		for _, name := range []string{"a/1", "a/2", "a/3", "b/1"} {
			r.publish(name)
		}
		r.runFor(time.Minute)
		r.want("ack", "ack b/1, ack a/1, ack a/2, ack a/3")
	})
}

func TestBatchSharesParkedCheck(t *testing.T) {
	withFixture(t, func(r *fixture) {
		c := newConsumer(&r.queue, Driver{}, r, r.Log)
		c.newTasks([]*Message{r.publish("a/1")})[0].run(r.t.Context())
		for _, task := range c.newTasks([]*Message{r.publish("a/2"), r.publish("b/1"), r.publish("b/2")}) {
			// The batch shares one check for earlier messages in the inbox. Message b/2 must
			// not rely on it, because its predecessor b/1 could be moved to the inbox after
			// that check.
			task.run(r.t.Context())
			if task.request.NoneParked == (task.message.ID == "b/2") {
				t.Errorf("%s: unexpected NoneParked = %t", task.message.ID, task.request.NoneParked)
			}
		}
		r.want("ask", "ask [a b]")
	})
}

func TestReassignedMessagesAreAbandoned(t *testing.T) {
	withFixture(t, func(r *fixture) {
		owned, disown := context.WithCancel(context.Background())
		r.response = sequence(Failed)
		r.publish("a/1").Owned, r.publish("a/2").Owned = owned, owned
		r.runFor(tryTime / 2)
		disown()
		if s := r.runFor(time.Minute); s.InFlight != 0 {
			t.Errorf("unexpected status %+v", s)
		}
		r.want("", "try a/1")
	})
}

func TestDrainAcknowledgesRunningMessages(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.publish("a/1")
		r.publish("a/2")
		r.runFor(tryTime / 2)
		r.Drain()()
		r.want("", "try a/1, ack a/1, close")
	})
}

func TestWindowAndConcurrency(t *testing.T) {
	for size, want := range map[int]int64{0: fixtureWindow, windowBytes / 4: 4} {
		withFixture(t, func(r *fixture) {
			key := make([]byte, size)
			for i := range 100 {
				r.publish(fmt.Sprint(i)).Key = key
			}
			s := r.runFor(tryTime / 2)
			if s.InFlight != want {
				t.Errorf("messages of %d bytes: InFlight = %v, want %v", size, s.InFlight, want)
			}
			if got := len(r.with("try")); got != r.queue.Concurrency {
				t.Errorf("messages of %d bytes: got %d tries, want %v", size, got, r.queue.Concurrency)
			}
			if s.Oldest != tryTime.Seconds()/2 {
				t.Errorf("messages of %d bytes: Oldest = %v, want %v", size, s.Oldest, tryTime.Seconds()/2)
			}
		})
	}
}

func TestEmptyHeadersFillTheWindow(t *testing.T) {
	withFixture(t, func(r *fixture) {
		headers := make([]Header, windowBytes/64)
		r.publish("a").Headers, r.publish("b").Headers = headers, headers
		if s := r.runFor(tryTime / 2); s.InFlight != 1 {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestOutageCausesNoDeadLetters(t *testing.T) {
	for verdict, outage := range map[Verdict]time.Duration{Unsent: time.Hour, Failed: 5 * time.Minute, Deferred: 5 * time.Minute} {
		withFixture(t, func(r *fixture) {
			end := time.Now().Add(outage)
			r.response = func(string, int) Verdict {
				if time.Now().Before(end) {
					return verdict
				}
				return Done
			}
			for i := range 200 {
				r.publish(fmt.Sprint(i))
			}
			during := r.runFor(outage - time.Second)
			if during.State != fleet.QueueBreakerOpen || during.Lag != 200-fixtureWindow {
				t.Errorf("status during the outage: %+v", during)
			}
			if got, want := during.OpenFor, outage.Seconds(); got < want-10 || got > want {
				t.Errorf("the breaker has been open for %v seconds, want nearly %v", got, want)
			}
			if s := r.runFor(time.Minute); s.State != fleet.QueueConsuming || s.Done != 200 {
				t.Errorf("status after the outage: %+v", s)
			}
		})
	}
}

func TestParkAfterAppliesWhileBreakerIsOpen(t *testing.T) {
	for name, c := range map[string]struct {
		verdict Verdict
		parkErr error
		parked  int64
	}{
		"maintenance":            {Deferred, nil, fixtureWindow},
		"the app fails":          {Failed, nil, fixtureWindow},
		"the app is unreachable": {Unsent, nil, 0},
		"a full inbox":           {Deferred, errUnavailable, 0},
	} {
		withFixture(t, func(r *fixture) {
			// The open circuit breaker lets one message through at a time. This is long
			// enough for every message to be tried once.
			const tried = 4 * time.Minute
			r.parkErr, r.queue.ParkAfter, r.queue.Tries = c.parkErr, tried, 1000
			end := time.Now().Add(tried + r.queue.ParkAfter)
			r.response = func(string, int) Verdict {
				if time.Now().Before(end) {
					return c.verdict
				}
				return Done
			}
			for i := range fixtureWindow {
				r.publish(fmt.Sprint(i))
			}
			r.runFor(r.queue.ParkAfter)
			if len(r.with("park")) > 0 {
				t.Errorf("%s: parked too early: %q", name, r.with("park"))
			}
			if s := r.runFor(tried); s.Parked != c.parked || len(r.with("park")) > 10*fixtureWindow {
				t.Errorf("%s: %+v, after %d calls", name, s, len(r.with("park")))
			}
			if s := r.runFor(2 * time.Minute); s.Done+s.Parked != fixtureWindow {
				t.Errorf("%s, afterwards: %+v", name, s)
			}
		})
	}
}

func TestUnsentTryDoesNotResetParkAfter(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.limits.Window, r.queue.ParkAfter, r.queue.Tries = 100, 4*time.Minute, 1000
		r.response = func(name string, n int) Verdict {
			if name == "first" && n > 1 {
				return Unsent
			}
			return Deferred
		}
		r.publish("first")
		r.runFor(r.queue.Backoff * 3 / 2)
		for i := range 50 {
			r.publish(fmt.Sprint(i))
		}
		r.runFor(r.queue.ParkAfter)
		if len(r.with("park first")) != 1 {
			t.Errorf("events = %q, want the message parked once", r.with("first"))
		}
	})
}

func TestTriedMessageIsParkedWhileAppIsDown(t *testing.T) {
	for _, messages := range []int64{1, circuit.Threshold} {
		withFixture(t, func(r *fixture) {
			r.response = sequence(Deferred, Unsent)
			for i := range messages {
				r.publish(fmt.Sprint(i))
			}
			if s := r.runFor(r.queue.ParkAfter); s.Parked != 0 {
				t.Errorf("parked too early: %+v", s)
			}
			if s := r.runFor(2 * lastPoll); s.Parked != messages {
				t.Errorf("want %d parked messages, got %+v", messages, s)
			}
		})
	}
}

func TestAnOpenBreakerReceivesNothing(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.response = sequence(Unsent)
		for i := range 15 {
			r.publish(fmt.Sprint(i))
			r.runFor(time.Second)
		}
		// Expect one more message than it takes to open the circuit breaker, because one
		// Receive call was already waiting when it opened.
		if s := r.runFor(time.Minute); s.InFlight != circuit.Threshold+1 {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestPoisonMessagesDoNotKeepBreakerOpen(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.queue.Tries = 1000
		r.response = func(name string, _ int) Verdict {
			if strings.HasPrefix(name, "poison") {
				return Failed
			}
			return Done
		}
		for i := range 15 {
			r.publish(fmt.Sprint("poison", i))
		}
		r.runFor(5 * time.Minute)
		r.publish("good")
		if s := r.runFor(lastProbe + time.Second); s.Done != 1 || s.State != fleet.QueueConsuming {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestWhatOpensTheBreaker(t *testing.T) {
	for name, c := range map[string]struct {
		message  string // # is replaced by the message's number
		response func(string, int) Verdict
		opens    bool
	}{
		"different messages fail":         {"m#", sequence(Failed), true},
		"one message fails repeatedly":    {"m", sequence(Failed), false},
		"the app rejects every message":   {"invalid#", sequence(Failed), false},
		"the key rule matches no message": {"m#", sequence(Invalid), true},
	} {
		withFixture(t, func(r *fixture) {
			r.response, r.queue.Tries = c.response, 1
			for i := range 100 {
				r.publish(strings.Replace(c.message, "#", fmt.Sprint(i), 1))
			}
			if s := r.runFor(10 * time.Second); (s.Dead < 20) != c.opens {
				t.Errorf("%s: got %d dead letters; want fewer than 20 = %t", name, s.Dead, c.opens)
			}
		})
	}
}

func TestPause(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.Shared = fleet.Registry{Store: memlock.New(), Namespace: "shop"}
		pause := func(on bool) {
			if err := dispatch.Pause.Set(context.Background(), r.Shared, r.queue.Scope, on, "alice", "deploy"); err != nil {
				t.Error(err)
			}
		}
		r.publish("m")
		pause(true)
		r.runFor(time.Minute)
		r.Reload(nil) // a new consumer must start paused
		if s := r.runFor(time.Minute); s.State != fleet.QueuePaused || s.Lag != 1 {
			t.Errorf("unexpected status %+v", s)
		}
		pause(false)
		r.runFor(dispatch.SwitchDelay)
		r.want("", "close, try m, ack m")
	})
}

func TestNewSessions(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.runFor(0)
		r.breaks <- errUnavailable
		if s := r.runFor(time.Second); s.State != fleet.QueueDisconnected || s.Error != "away" {
			t.Errorf("unexpected status %+v", s)
		}
		r.breaks <- ErrSessionOver
		r.runFor(time.Minute)
		r.publish("before")
		r.runFor(tryTime / 2)
		r.queue.Concurrency++
		r.runFor(0)
		r.publish("after")
		r.runFor(time.Second)
		r.want("", "close, try before, ack before, close, try after, ack after")
	})
}

func TestAStallIsReportedWhileItLasts(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.stalls.Store(true)
		r.publish("m")
		s := r.runFor(time.Hour)
		if s.State != fleet.QueueDisconnected {
			t.Errorf("State = %v, want %v", s.State, fleet.QueueDisconnected)
		}
		if s.Error != errUnavailable.Error() {
			t.Errorf("Error = %q, want %q", s.Error, errUnavailable.Error())
		}
		if s.Done != 1 {
			t.Errorf("Done = %v, want 1", s.Done)
		}
		r.stalls.Store(false)
		if s := r.runFor(2 * errorShownFor); s.State != fleet.QueueConsuming || s.Error != "" {
			t.Errorf("afterwards: %+v", s)
		}
	})
}

func TestKeeper(t *testing.T) {
	withFixture(t, func(r *fixture) {
		send := func(name string) func(context.Context, []string) error {
			return func(_ context.Context, handles []string) error { r.note(fmt.Sprint(name, handles)); return nil }
		}
		session, end := context.WithCancel(context.Background())
		k := NewKeeper(session, KeeperOptions{
			Visibility: 3 * time.Second, Batch: 2, Senders: 1, Report: func(error) {}, Renew: send("renew"), Ack: send("ack"), Release: send("release"),
		})
		for _, handle := range []string{"a", "b", "c"} {
			k.Hold(handle)
		}
		k.Ack("a")
		k.Ack("b")
		end()
		time.Sleep(2500 * time.Millisecond)
		k.Hold("d")
		k.Ack("c")
		if err := k.Close(context.Background()); err != nil {
			t.Error(err)
		}
		r.want("", "ack[a b], renew[c], renew[c], ack[c], release[d]")
	})
}

func TestMaintenanceMakesNoDeadLetterOnAQuietQueue(t *testing.T) {
	for outage, want := range map[time.Duration]fleet.Queue{8 * time.Minute: {Done: 2}, time.Hour: {Parked: 2}} {
		withFixture(t, func(r *fixture) {
			end := time.Now().Add(outage)
			r.response = func(string, int) Verdict {
				if time.Now().Before(end) {
					return Deferred
				}
				return Done
			}
			r.publish("plain")
			r.publish("sqs").Receipt = redrivenReceipt{fixtureReceipt{r, "sqs"}}
			s := r.runFor(12 * time.Minute)
			if s.Done != want.Done {
				t.Errorf("outage of %v: Done = %v, want %v", outage, s.Done, want.Done)
			}
			if s.Parked != want.Parked {
				t.Errorf("outage of %v: Parked = %v, want %v", outage, s.Parked, want.Parked)
			}
			if got := len(r.with("try")); got > 40 {
				t.Errorf("outage of %v: got %d tries, want at most 40", outage, got)
			}
		})
	}
}
