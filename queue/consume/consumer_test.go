package consume

import (
	"context"
	"fmt"
	"testing"
	"time"

	"oncegate/lock/memlock"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/fleet"
)

func TestMessageOutcomes(t *testing.T) {
	plain := func(*fixture, *Message) {}
	redriven := func(_ *fixture, m *Message) { m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), false} }
	lastReceive := func(r *fixture, m *Message) {
		m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), true}
		r.inspection = sequence(Unknown, Held)
	}
	inspecting := func(verdicts ...Verdict) func(*fixture, *Message) {
		return func(r *fixture, _ *Message) { r.queue.Tries, r.inspection = 2, sequence(verdicts...) }
	}
	withoutDeadLetters := func(r *fixture, _ *Message) { r.queue.Tries, r.deadLetterErr = 1, errUnavailable }
	for name, c := range map[string]struct {
		prepare  func(*fixture, *Message)
		verdicts []Verdict
		want     string
	}{
		"done":                                {plain, []Verdict{Done}, "try m, ack m"},
		"duplicate":                           {plain, []Verdict{Duplicate}, "try m, ack m"},
		"waiting does not count as a try":     {plain, []Verdict{Failed, Busy, Unsent, Failed, Done}, "try m, try m, try m, try m, try m, ack m"},
		"tries are exhausted":                 {plain, []Verdict{Failed}, "try m, try m, try m, dead m"},
		"held":                                {plain, []Verdict{Held}, "try m, park m, ack m"},
		"invalid":                             {plain, []Verdict{Invalid}, "try m, dead m"},
		"invalid with a schema ID":            {func(_ *fixture, m *Message) { m.SchemaID = "7" }, []Verdict{Invalid}, "try m, park m rejected, ack m"},
		"dead-lettering fails":                {func(r *fixture, _ *Message) { r.deadLetterErr = errUnavailable }, []Verdict{Invalid}, "try m, dead m, park m rejected, ack m"},
		"an unreadable message is not parked": {func(r *fixture, m *Message) { r.deadLetterErr, m.Err = errUnavailable, errUnavailable }, []Verdict{Invalid, Duplicate}, "try m, dead m, try m, ack m"},
		"parking fails":                       {func(r *fixture, _ *Message) { r.parkErr = errUnavailable }, []Verdict{Held, Done}, "try m, park m, try m, ack m"},
		"only failures are redriven":          {redriven, []Verdict{Busy, Unsent, Failed}, "try m, try m, try m, redrive m"},
		"no tries and no dead-letter queue":   {withoutDeadLetters, []Verdict{Failed}, "try m, dead m, park m exhausted, ack m"},
		"half-done work is held":              {plain, []Verdict{Unknown}, "try m, inspect m, park m, ack m"},
		"a crash after the commit":            {inspecting(Duplicate), []Verdict{Unknown}, "try m, inspect m, ack m"},
		"a crash before any work":             {inspecting(Unknown, Unknown, Failed), []Verdict{Unknown}, "try m, inspect m, try m, inspect m, inspect m, dead m"},
		"the last try is half done":           {inspecting(Unknown, Unknown, Held), []Verdict{Unknown}, "try m, inspect m, try m, inspect m, inspect m, park m, ack m"},
		"the last receive is half done":       {lastReceive, []Verdict{Unknown}, "try m, inspect m, inspect m, park m, ack m"},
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
		c := r.newConsumer(&r.queue)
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

func TestReceivedMessagesAreNotSentAfterDrainOrPause(t *testing.T) {
	for name, stop := range map[string]func(*fixture){
		"a drain": func(r *fixture) { r.Drain()() },
		"a pause": func(r *fixture) { r.entries[0].breaker.pause(true); r.runFor(time.Minute) },
	} {
		withFixture(t, func(r *fixture) {
			r.publishMany("m", 100)
			r.runFor(tryTime / 2)
			stop(r)
			if sent, acked := len(r.with("try")), len(r.with("ack")); sent != r.queue.Concurrency || acked != sent {
				t.Errorf("%s: %d messages were sent and %d acknowledged, want %d", name, sent, acked, r.queue.Concurrency)
			}
		})
	}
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
