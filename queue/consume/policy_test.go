package consume

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/lock/memlock"
	"oncegate/queue/internal/circuit"
	"oncegate/telemetry/fleet"
)

// failFor makes every try end with a verdict for a while, and returns a function that reports
// whether that time lasts.
func (r *fixture) failFor(d time.Duration, verdict Verdict) (failing func() bool) {
	end := time.Now().Add(d)
	failing = func() bool { return time.Now().Before(end) }
	r.response = func(string, int) Verdict {
		if failing() {
			return verdict
		}
		return Done
	}
	return failing
}

// failPoison makes the messages fail whose name contains "poison".
func (r *fixture) failPoison() {
	r.response = func(name string, _ int) Verdict {
		if strings.Contains(name, "poison") {
			return Failed
		}
		return Done
	}
}

func (r *fixture) publishMany(prefix string, n int) {
	for i := range n {
		r.publish(fmt.Sprint(prefix, i))
	}
}

func TestShortFailureCausesShortDelay(t *testing.T) {
	for _, messages := range []int{1, 100} {
		withFixture(t, func(r *fixture) {
			r.queue.Tries = 10
			r.failFor(5*time.Second, Failed)
			r.publishMany("m", messages)
			if s := r.runFor(10 * time.Second); s.Done != int64(messages) {
				t.Errorf("%d of %d messages are done", s.Done, messages)
			}
		})
	}
}

func TestOutageCausesNoDeadLetters(t *testing.T) {
	const messages, outage = 200, 15 * time.Minute
	for _, verdict := range []Verdict{Unsent, Failed} {
		withFixture(t, func(r *fixture) {
			r.failFor(outage, verdict)
			r.publishMany("m", messages)
			during := r.runFor(outage - time.Second)
			if during.State != fleet.QueueBreakerOpen {
				t.Errorf("status during the outage: %+v", during)
			}
			if got, want := during.OpenFor, outage.Seconds(); got < want-10 || got > want {
				t.Errorf("the breaker has been open for %v seconds, want nearly %v", got, want)
			}
			if s := r.runFor(2 * time.Minute); s.State != fleet.QueueConsuming || s.Done != messages {
				t.Errorf("status after the outage: %+v", s)
			}
		})
	}
}

func TestPaceOfProbes(t *testing.T) {
	const outage = 10 * time.Minute
	for name, c := range map[string]struct {
		messages int
		verdict  Verdict
		every    time.Duration
	}{
		"new messages":   {400, Failed, quickProbe},
		"repeats":        {circuit.Threshold, Failed, slowProbe},
		"half-done work": {400, Unknown, slowProbe},
	} {
		withFixture(t, func(r *fixture) {
			r.response = sequence(c.verdict)
			r.publishMany("m", c.messages)
			r.runFor(outage)
			const atTheStart = 20 // until the breaker opens, and while the delay grows
			if got, want := len(r.with("try")), int(outage/c.every); got < want || got > want+atTheStart {
				t.Errorf("%s: got %d tries, want about %d", name, got, want)
			}
		})
	}
}

func TestRunOfPoisonMessagesEndsAsDeadLetters(t *testing.T) {
	const bad = 3 * fixtureWindow
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.publishMany("poison", bad)
		r.publishMany("good", 20)
		if s := r.runFor(bad * quickProbe); s.Done != 20 {
			t.Errorf("%d of 20 good messages are done", s.Done)
		}
		r.runFor(time.Minute)
		r.publish("later") // in case the last bad messages have opened the breaker again
		if s := r.runFor(5 * time.Minute); s.Dead != bad {
			t.Errorf("%d of %d bad messages are dead letters", s.Dead, bad)
		}
	})
}

func TestRedrivenPoisonMessagesDoNotReopenBreaker(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.publish("good")
		r.runFor(time.Second)
		r.redeliverForTheLastTime("poison", 10)
		if s := r.runFor(time.Second); s.Dead != 10 {
			t.Errorf("%d of 10 messages are dead letters", s.Dead)
		}
	})
}

// redeliverForTheLastTime publishes messages of a broker that counts tries itself.
func (r *fixture) redeliverForTheLastTime(prefix string, n int) {
	for i := range n {
		name := fmt.Sprint(prefix, i)
		r.backlog <- &Message{Receipt: redrivenReceipt{fixtureReceipt{r, name}, true}, ID: name, Body: []byte(name), Deliveries: 2}
	}
}

func TestRestartDuringOutageDoesNotDrainRedrivenQueue(t *testing.T) {
	const messages = 100
	withFixture(t, func(r *fixture) {
		r.failFor(10*time.Minute, Failed)
		r.redeliverForTheLastTime("m", messages)
		if s := r.runFor(time.Hour); s.Dead >= circuit.Threshold || s.Done+s.Dead != messages {
			t.Errorf("%d messages are dead letters and %d are done, want fewer than %d and the rest", s.Dead, s.Done, circuit.Threshold)
		}
	})
}

func TestMaintenanceUsesNoTriesOnAQuietQueue(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.queue.Tries = 1
		r.appIsDown = r.failFor(time.Hour, Failed)
		r.publish("gateway")
		m := r.publish("gateway redriven")
		m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), true}
		if s := r.runFor(time.Hour + 2*lastBackoff); s.Done != 2 {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestMessageThatKillsItsWorkerBecomesDeadLetter(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.response = sequence(Failed)
		r.publish("gateway")
		r.runFor(time.Minute)
		r.want("", "try gateway, try gateway, try gateway, dead gateway")
	})
}

func TestMessageThatKillsTheWholeAppBecomesDeadLetter(t *testing.T) {
	withFixture(t, func(r *fixture) {
		var restarted time.Time
		r.response = func(string, int) Verdict {
			restarted = time.Now().Add(r.queue.Backoff / 2)
			return Failed
		}
		r.appIsDown = func() bool { return time.Now().Before(restarted) }
		r.publish("gateway")
		if s := r.runFor(10 * time.Minute); s.Dead != 1 {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestSuccessesOverruleTheCheck(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.appIsDown = func() bool { return true }
		r.publish("gateway poison")
		for i := range 300 {
			r.publish(fmt.Sprint("good", i))
			r.runFor(time.Second)
		}
		r.want("dead", "dead gateway poison")
	})
}

func TestBacklogOfOneObjectLeavesRoomForOthers(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.publish("a/poison")
		r.publishMany("a/", 10*fixtureWindow)
		r.publishMany("good", 100)
		if s := r.runFor(r.queue.Backoff); s.Done != 100 {
			t.Errorf("%d of the other 100 messages are done", s.Done)
		}
	})
}

func TestMessagesThatAreSetAsideAreLimited(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.publish("a/poison")
		r.publishMany("a/", 2*maxAside)
		if s := r.runFor(time.Second); s.InFlight != 1+maxAside {
			t.Errorf("%d messages are in flight, want %d", s.InFlight, 1+maxAside)
		}
	})
}

func TestIdleTimeCountsOnlyWhileMessagesWait(t *testing.T) {
	withFixture(t, func(r *fixture) {
		if s := r.runFor(time.Hour); s.Idle > lagEvery.Seconds() {
			t.Errorf("an empty queue is idle for %v seconds", s.Idle)
		}
		r.response = sequence(Busy)
		r.publish("m")
		if s := r.runFor(time.Hour); s.Idle < time.Hour.Seconds() {
			t.Errorf("a message has waited for an hour, but Idle is %v seconds", s.Idle)
		}
	})
}

func TestDeletedMessagesAddUpAcrossSessions(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.deleted.Store(50)
		r.runFor(time.Minute)
		r.breaks <- ErrSessionOver
		r.deleted.Store(7)
		if s := r.runFor(time.Minute); s.Deleted != 57 || s.LastDeleted.IsZero() {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestChangedSettingsKeepDeadLettersAndDeletedMessages(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.publish("poison")
		r.deleted.Store(50)
		r.runFor(time.Minute)
		r.queue.Tries++
		s := r.runFor(time.Minute)
		if s.Dead != 1 || s.LastDead.IsZero() {
			t.Errorf("got %d dead letters, the last at %v; want 1", s.Dead, s.LastDead)
		}
		if s.Deleted != 50 || s.LastDeleted.IsZero() {
			t.Errorf("got %d deleted messages, the last at %v; want 50", s.Deleted, s.LastDeleted)
		}
	})
}

func TestChangedGroup(t *testing.T) {
	for name, c := range map[string]struct {
		topic, scope             string
		defaultScope, hasOffsets bool
		waits                    bool
	}{
		"may be a rename":     {topic: "payments", scope: "new", defaultScope: true, waits: true},
		"keeps the old scope": {topic: "payments", scope: "old"},
		"confirms its scope":  {topic: "payments", scope: "new"},
		"has offsets":         {topic: "payments", scope: "new", defaultScope: true, hasOffsets: true},
		"reads another topic": {topic: "refunds", scope: "new", defaultScope: true},
	} {
		withFixture(t, func(r *fixture) {
			r.Shared = fleet.Registry{Store: memlock.New(), Namespace: "shop"}
			driver := r.Drivers["fake"]
			driver.IsNewGroup = func(context.Context, *config.Consumer) (bool, error) { return !c.hasOffsets, nil }
			r.Drivers["fake"] = driver
			r.queue.Scope = "old"
			r.queue.Kafka = &config.Kafka{Topic: "payments", Group: "before"}
			r.runFor(time.Minute)

			r.queue.Route = &config.Route{Name: "enrol", Provider: "fake", Scope: c.scope}
			r.queue.Kafka = &config.Kafka{Topic: c.topic, Group: "after"}
			r.queue.HasDefaultScope = c.defaultScope
			r.runFor(time.Second)
			r.publish("m")
			s := r.runFor(time.Hour)
			if waits := s.Done == 0; waits != c.waits || strings.Contains(s.Error, "scope: old") != c.waits {
				t.Errorf("the new group %s: unexpected status %+v", name, s)
			}
		})
	}
}
