package consume

import (
	"context"
	"fmt"
	"testing"
	"time"

	"oncegate/lock/store/memstore"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/fleet"
)

func TestMessageOutcomes(t *testing.T) {
	plain := func(*fixture, *Message) {}
	redriven := func(_ *fixture, m *Message) { m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), false} }
	lastReceive := func(f *fixture, m *Message) {
		m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), true}
		f.inspection = sequence(Unknown, Held)
	}
	inspecting := func(verdicts ...Verdict) func(*fixture, *Message) {
		return func(f *fixture, _ *Message) { f.queue.Tries, f.inspection = 2, sequence(verdicts...) }
	}
	withoutDeadLetters := func(f *fixture, _ *Message) { f.queue.Tries, f.deadLetterErr = 1, errUnavailable }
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
		"dead-lettering fails":                {func(f *fixture, _ *Message) { f.deadLetterErr = errUnavailable }, []Verdict{Invalid}, "try m, dead m, park m rejected, ack m"},
		"an unreadable message is not parked": {func(f *fixture, m *Message) { f.deadLetterErr, m.Err = errUnavailable, errUnavailable }, []Verdict{Invalid, Duplicate}, "try m, dead m, try m, ack m"},
		"parking fails":                       {func(f *fixture, _ *Message) { f.parkErr = errUnavailable }, []Verdict{Held, Done}, "try m, park m, try m, ack m"},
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
			withFixture(t, func(f *fixture) {
				f.response = sequence(c.verdicts...)
				c.prepare(f, f.publish("m"))
				f.runFor(time.Minute)
				f.want("", c.want)
			})
		})
	}
}

func TestOrderingIsPerObject(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.response = func(name string, n int) Verdict {
			if name == "a/1" && n == 1 {
				return Failed
			}
			return Done
		}
		for _, name := range []string{"a/1", "a/2", "a/3", "b/1"} {
			f.publish(name)
		}
		f.runFor(time.Minute)
		f.want("ack", "ack b/1, ack a/1, ack a/2, ack a/3")
	})
}

func TestBatchSharesParkedCheck(t *testing.T) {
	withFixture(t, func(f *fixture) {
		c := f.newConsumer(&f.queue)
		c.newTasks([]*Message{f.publish("a/1")})[0].run(f.t.Context())
		for _, task := range c.newTasks([]*Message{f.publish("a/2"), f.publish("b/1"), f.publish("b/2")}) {
			// The batch shares one check for earlier messages in the inbox. Message b/2 must
			// not rely on it, because its predecessor b/1 could be moved to the inbox after
			// that check.
			task.run(f.t.Context())
			if task.request.NoneParked == (task.message.ID == "b/2") {
				t.Errorf("%s: unexpected NoneParked = %t", task.message.ID, task.request.NoneParked)
			}
		}
		f.want("ask", "ask [a b]")
	})
}

func TestReassignedMessagesAreAbandoned(t *testing.T) {
	withFixture(t, func(f *fixture) {
		owned, disown := context.WithCancel(context.Background())
		f.response = sequence(Failed)
		f.publish("a/1").Owned, f.publish("a/2").Owned = owned, owned
		f.runFor(tryTime / 2)
		disown()
		if q := f.runFor(time.Minute); q.InFlight != 0 {
			t.Errorf("unexpected status %+v", q)
		}
		f.want("", "try a/1")
	})
}

func TestDrainAcknowledgesRunningMessages(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.publish("a/1")
		f.publish("a/2")
		f.runFor(tryTime / 2)
		f.Drain()()
		f.want("", "try a/1, ack a/1, close")
	})
}

func TestReceivedMessagesAreNotSentAfterDrainOrPause(t *testing.T) {
	for name, stop := range map[string]func(*fixture){
		"a drain": func(f *fixture) { f.Drain()() },
		"a pause": func(f *fixture) { f.entries[0].breaker.pause(true); f.runFor(time.Minute) },
	} {
		withFixture(t, func(f *fixture) {
			f.publishMany("m", 100)
			f.runFor(tryTime / 2)
			stop(f)
			if sent, acked := len(f.with("try")), len(f.with("ack")); sent != f.queue.Concurrency || acked != sent {
				t.Errorf("%s: %d messages were sent and %d acknowledged, want %d", name, sent, acked, f.queue.Concurrency)
			}
		})
	}
}

func TestWindowAndConcurrency(t *testing.T) {
	for size, want := range map[int]int64{0: fixtureWindow, windowBytes / 4: 4} {
		withFixture(t, func(f *fixture) {
			key := make([]byte, size)
			for i := range 100 {
				f.publish(fmt.Sprint(i)).Key = key
			}
			q := f.runFor(tryTime / 2)
			if q.InFlight != want {
				t.Errorf("messages of %d bytes: InFlight = %v, want %v", size, q.InFlight, want)
			}
			if got := len(f.with("try")); got != f.queue.Concurrency {
				t.Errorf("messages of %d bytes: got %d tries, want %v", size, got, f.queue.Concurrency)
			}
			if q.Oldest != tryTime.Seconds()/2 {
				t.Errorf("messages of %d bytes: Oldest = %v, want %v", size, q.Oldest, tryTime.Seconds()/2)
			}
		})
	}
}

func TestEmptyHeadersFillTheWindow(t *testing.T) {
	withFixture(t, func(f *fixture) {
		headers := make([]Header, windowBytes/64)
		f.publish("a").Headers, f.publish("b").Headers = headers, headers
		if q := f.runFor(tryTime / 2); q.InFlight != 1 {
			t.Errorf("unexpected status %+v", q)
		}
	})
}

func TestPause(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Shared = fleet.Registry{Store: memstore.New(), Namespace: "shop"}
		pause := func(on bool) {
			if err := dispatch.Pause.Set(context.Background(), f.Shared, f.queue.Scope, on, "alice", "deploy"); err != nil {
				t.Error(err)
			}
		}
		f.publish("m")
		pause(true)
		f.runFor(time.Minute)
		f.Reload(nil) // a new consumer must start paused
		if q := f.runFor(time.Minute); q.State != fleet.QueuePaused || q.Lag != 1 {
			t.Errorf("unexpected status %+v", q)
		}
		pause(false)
		f.runFor(dispatch.SwitchDelay)
		f.want("", "close, try m, ack m")
	})
}

func TestNewSessions(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.runFor(0)
		f.breaks <- errUnavailable
		if q := f.runFor(time.Second); q.State != fleet.QueueDisconnected || q.Error != "away" {
			t.Errorf("unexpected status %+v", q)
		}
		f.breaks <- ErrSessionOver
		f.runFor(time.Minute)
		f.publish("before")
		f.runFor(tryTime / 2)
		f.queue.Concurrency++
		f.runFor(0)
		f.publish("after")
		f.runFor(time.Second)
		f.want("", "close, try before, ack before, close, try after, ack after")
	})
}

func TestAStallIsReportedWhileItLasts(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.stalls.Store(true)
		f.publish("m")
		q := f.runFor(time.Hour)
		if q.State != fleet.QueueDisconnected {
			t.Errorf("State = %v, want %v", q.State, fleet.QueueDisconnected)
		}
		if q.Error != errUnavailable.Error() {
			t.Errorf("Error = %q, want %q", q.Error, errUnavailable.Error())
		}
		if q.Done != 1 {
			t.Errorf("Done = %v, want 1", q.Done)
		}
		f.stalls.Store(false)
		if q := f.runFor(2 * errorShownFor); q.State != fleet.QueueConsuming || q.Error != "" {
			t.Errorf("afterwards: %+v", q)
		}
	})
}

func TestKeeper(t *testing.T) {
	withFixture(t, func(f *fixture) {
		send := func(name string) func(context.Context, []string) error {
			return func(_ context.Context, handles []string) error { f.note(fmt.Sprint(name, handles)); return nil }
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
		f.want("", "ack[a b], renew[c], renew[c], ack[c], release[d]")
	})
}
