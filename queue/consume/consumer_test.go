package consume

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/lock/memlock"
	"oncegate/queue/inbox"
	"oncegate/queue/internal/circuit"
	"oncegate/telemetry/fleet"
)

func TestEndOfAMessage(t *testing.T) {
	plain := func(*rig, *Message) {}
	redriven := func(_ *rig, m *Message) { m.Receipt = redrivenReceipt{m.Receipt.(rigReceipt)} }
	for name, c := range map[string]struct {
		prepare  func(*rig, *Message)
		verdicts []Verdict
		want     string
	}{
		"done":                         {plain, []Verdict{Done}, "try m, ack m"},
		"duplicate":                    {plain, []Verdict{Duplicate}, "try m, ack m"},
		"waiting spends no try":        {plain, []Verdict{Failed, Busy, Unsent, Failed, Done}, "try m, try m, try m, try m, try m, ack m"},
		"nor does a 503":               {plain, []Verdict{Deferred, Deferred, Failed, Done}, "try m, try m, try m, try m, ack m"},
		"tries are spent":              {plain, []Verdict{Failed}, "try m, try m, try m, dead m"},
		"doubt is no dead letter":      {plain, []Verdict{InDoubt}, "try m, try m, try m, park m, ack m"},
		"held":                         {plain, []Verdict{Held}, "try m, park m, ack m"},
		"refused":                      {plain, []Verdict{Refused}, "try m, dead m"},
		"refused in a frame":           {func(_ *rig, m *Message) { m.SchemaID = "7" }, []Verdict{Refused}, "try m, park m refused, ack m"},
		"no dead letter is taken":      {func(r *rig, _ *Message) { r.deadLetterErr = errAway }, []Verdict{Refused}, "try m, dead m, park m refused, ack m"},
		"what is unread is not parked": {func(r *rig, m *Message) { r.deadLetterErr, m.Fault = errAway, errAway }, []Verdict{Refused, Duplicate}, "try m, dead m, try m, ack m"},
		"parking fails":                {func(r *rig, _ *Message) { r.parkErr = errAway }, []Verdict{Held, Done}, "try m, park m, try m, ack m"},
		"too old":                      {func(r *rig, _ *Message) { r.queue.ParkAfter = time.Second }, []Verdict{Failed}, "try m, try m, park m, ack m"},
		"too many behind it":           {func(_ *rig, m *Message) { m.Receipt = overdueReceipt{m.Receipt} }, []Verdict{Unsent, Failed}, "try m, try m, park m, ack m"},
		"only failures are redriven":   {redriven, []Verdict{Busy, Unsent, InDoubt, Failed}, "try m, try m, try m, try m, redrive m"},
		"tombstone":                    {func(_ *rig, m *Message) { m.Tombstone = true }, []Verdict{Done}, "ack m"},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.answer = inTurn(c.verdicts...)
				c.prepare(r, r.publish("m"))
				r.runFor(time.Minute)
				r.want("", c.want)
			})
		})
	}
}

func TestObjectsKeepTheirOrderAndNoOthersBack(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answer = func(name string, n int) Verdict {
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

func TestOneReadServesTheFirstOfEachObject(t *testing.T) {
	inRig(t, func(r *rig) {
		c := newConsumer(&r.queue, Driver{}, r, r.Log)
		c.newTasks([]*Message{r.publish("a/1")})[0].run(r.t.Context())
		for _, task := range c.newTasks([]*Message{r.publish("a/2"), r.publish("b/1"), r.publish("b/2")}) {
			// b/1 may be parked after the read.
			task.run(r.t.Context())
			if task.request.NoneParked == (task.message.Place == "b/2") {
				t.Errorf("%s: %t", task.message.Place, task.request.NoneParked)
			}
		}
		r.want("ask", "ask [a b]")
	})
}

func TestWhatIsAnothersNowIsLeft(t *testing.T) {
	inRig(t, func(r *rig) {
		owned, disown := context.WithCancel(context.Background())
		r.answer = inTurn(Failed)
		r.publish("a/1").Owned, r.publish("a/2").Owned = owned, owned
		r.runFor(tryTime / 2)
		disown()
		if s := r.runFor(time.Minute); s.InFlight != 0 {
			t.Errorf("%+v", s)
		}
		r.want("", "try a/1")
	})
}

func TestDrainAcknowledgesWhatRuns(t *testing.T) {
	inRig(t, func(r *rig) {
		r.publish("a/1")
		r.publish("a/2")
		r.runFor(tryTime / 2)
		r.Drain()()
		r.want("", "try a/1, ack a/1, close")
	})
}

func TestWindowAndConcurrency(t *testing.T) {
	for size, want := range map[int]int64{0: rigWindow, windowBytes / 4: 4} {
		inRig(t, func(r *rig) {
			key := make([]byte, size)
			for i := range 100 {
				r.publish(fmt.Sprint(i)).Key = key
			}
			if s := r.runFor(tryTime / 2); s.InFlight != want || len(r.with("try")) != r.queue.Concurrency || s.Oldest != tryTime.Seconds()/2 {
				t.Errorf("of %d bytes each: %+v, %q", size, s, r.with("try"))
			}
		})
	}
}

func TestEmptyHeadersFillTheWindow(t *testing.T) {
	inRig(t, func(r *rig) {
		headers := make([]Header, windowBytes/64)
		r.publish("a").Headers, r.publish("b").Headers = headers, headers
		if s := r.runFor(tryTime / 2); s.InFlight != 1 {
			t.Errorf("%+v", s)
		}
	})
}

func TestAnOutageMakesNoDeadLettersOfAQueue(t *testing.T) {
	for verdict, outage := range map[Verdict]time.Duration{Unsent: time.Hour, Failed: 5 * time.Minute, Deferred: 5 * time.Minute} {
		inRig(t, func(r *rig) {
			end := time.Now().Add(outage)
			r.answer = func(string, int) Verdict {
				if time.Now().Before(end) {
					return verdict
				}
				return Done
			}
			for i := range 200 {
				r.publish(fmt.Sprint(i))
			}
			if s := r.runFor(outage - time.Second); s.State != fleet.QueueBreakerOpen || s.Lag != 200-rigWindow {
				t.Errorf("in it: %+v", s)
			}
			if s := r.runFor(time.Minute); s.State != fleet.QueueConsuming || s.Done != 200 {
				t.Errorf("after it: %+v", s)
			}
		})
	}
}

func TestAnOpenBreakerKeepsParkAfter(t *testing.T) {
	for name, c := range map[string]struct {
		verdict Verdict
		parkErr error
		parked  int64
	}{
		"maintenance":     {Deferred, nil, rigWindow},
		"the app fails":   {Failed, nil, rigWindow},
		"the app is away": {Unsent, nil, 0},
		"a full inbox":    {Deferred, errAway, 0},
	} {
		inRig(t, func(r *rig) {
			// By then each has had its first try, as a probe.
			const tried = 4 * time.Minute
			r.parkErr, r.queue.ParkAfter, r.queue.Tries = c.parkErr, tried, 1000
			end := time.Now().Add(tried + r.queue.ParkAfter)
			r.answer = func(string, int) Verdict {
				if time.Now().Before(end) {
					return c.verdict
				}
				return Done
			}
			for i := range rigWindow {
				r.publish(fmt.Sprint(i))
			}
			r.runFor(r.queue.ParkAfter)
			if len(r.with("park")) > 0 {
				t.Errorf("%s, too early: %q", name, r.with("park"))
			}
			if s := r.runFor(tried); s.Parked != c.parked || len(r.with("park")) > 10*rigWindow {
				t.Errorf("%s: %+v, after %d calls", name, s, len(r.with("park")))
			}
			if s := r.runFor(2 * time.Minute); s.Done+s.Parked != rigWindow {
				t.Errorf("%s, afterwards: %+v", name, s)
			}
		})
	}
}

func TestAMomentWithoutTheAppDoesNotLiftParkAfter(t *testing.T) {
	inRig(t, func(r *rig) {
		r.limits.Window, r.queue.ParkAfter, r.queue.Tries = 100, 4*time.Minute, 1000
		r.answer = func(name string, n int) Verdict {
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
			t.Errorf("%q", r.with("first"))
		}
	})
}

func TestWhatWasTriedIsParkedThoughTheAppHasGone(t *testing.T) {
	for _, messages := range []int64{1, circuit.Threshold} {
		inRig(t, func(r *rig) {
			r.answer = inTurn(Deferred, Unsent)
			for i := range messages {
				r.publish(fmt.Sprint(i))
			}
			if s := r.runFor(r.queue.ParkAfter); s.Parked != 0 {
				t.Errorf("too early: %+v", s)
			}
			if s := r.runFor(2 * lastPoll); s.Parked != messages {
				t.Errorf("of %d: %+v", messages, s)
			}
		})
	}
}

func TestAnOpenBreakerReceivesNothing(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answer = inTurn(Unsent)
		for i := range 15 {
			r.publish(fmt.Sprint(i))
			r.runFor(time.Second)
		}
		// One receive was waiting when it opened.
		if s := r.runFor(time.Minute); s.InFlight != circuit.Threshold+1 {
			t.Errorf("%+v", s)
		}
	})
}

func TestPoisonKeepsNoBreakerOpen(t *testing.T) {
	inRig(t, func(r *rig) {
		r.queue.Tries = 1000
		r.answer = func(name string, _ int) Verdict {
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
			t.Errorf("%+v", s)
		}
	})
}

func TestWhatOpensTheBreaker(t *testing.T) {
	for name, c := range map[string]struct {
		message string // # is its number
		answer  func(string, int) Verdict
		opens   bool
	}{
		"different messages fail":      {"m#", inTurn(Failed), true},
		"one comes again and again":    {"m", inTurn(Failed), false},
		"the app finds fault with all": {"invalid#", inTurn(Failed), false},
		"the key rule fits none":       {"m#", inTurn(Refused), true},
	} {
		inRig(t, func(r *rig) {
			r.answer, r.queue.Tries = c.answer, 1
			for i := range 100 {
				r.publish(strings.Replace(c.message, "#", fmt.Sprint(i), 1))
			}
			if s := r.runFor(10 * time.Second); (s.Dead < 20) != c.opens {
				t.Errorf("%s: %+v", name, s)
			}
		})
	}
}

func TestPause(t *testing.T) {
	inRig(t, func(r *rig) {
		r.Shared = fleet.Registry{Store: memlock.New(), Namespace: "shop"}
		pause := func(on bool) {
			if err := inbox.Pause.Set(context.Background(), r.Shared, r.queue.Scope, on, "alice", "deploy"); err != nil {
				t.Error(err)
			}
		}
		r.publish("m")
		r.queue.Paused = true
		r.runFor(time.Minute)
		pause(true)
		r.Reload(nil) // a consumer that starts finds it paused
		r.queue.Paused = false
		if s := r.runFor(time.Minute); s.State != fleet.QueuePaused || s.Lag != 1 {
			t.Errorf("%+v", s)
		}
		pause(false)
		r.runFor(inbox.SwitchDelay)
		r.want("", "close, try m, ack m")
	})
}

func TestNewSessions(t *testing.T) {
	inRig(t, func(r *rig) {
		r.runFor(0)
		r.breaks <- errAway
		if s := r.runFor(time.Second); s.State != fleet.QueueDisconnected || s.Error != "away" {
			t.Errorf("%+v", s)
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
	inRig(t, func(r *rig) {
		r.stalls.Store(true)
		r.publish("m")
		if s := r.runFor(time.Hour); s.State != fleet.QueueDisconnected || s.Error != errAway.Error() || s.Done != 1 {
			t.Errorf("%+v", s)
		}
		r.stalls.Store(false)
		if s := r.runFor(2 * troubleShownFor); s.State != fleet.QueueConsuming || s.Error != "" {
			t.Errorf("afterwards: %+v", s)
		}
	})
}

func TestKeeper(t *testing.T) {
	inRig(t, func(r *rig) {
		verb := func(name string) func(context.Context, []string) error {
			return func(_ context.Context, handles []string) error { r.note(fmt.Sprint(name, handles)); return nil }
		}
		session, end := context.WithCancel(context.Background())
		k := NewKeeper(session, KeeperOptions{
			Visibility: 3 * time.Second, Batch: 2, Senders: 1, Report: func(error) {}, Renew: verb("renew"), Ack: verb("ack"), Release: verb("release"),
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
		inRig(t, func(r *rig) {
			end := time.Now().Add(outage)
			r.answer = func(string, int) Verdict {
				if time.Now().Before(end) {
					return Deferred
				}
				return Done
			}
			r.publish("plain")
			r.publish("sqs").Receipt = redrivenReceipt{rigReceipt{r, "sqs"}}
			if s := r.runFor(12 * time.Minute); s.Done != want.Done || s.Parked != want.Parked || len(r.with("try")) > 40 {
				t.Errorf("of %v: %+v, %q", outage, s, r.with(""))
			}
		})
	}
}
