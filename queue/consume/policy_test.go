package consume

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/lock/memlock"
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

func TestMessagesBehindOneObjectAreLimited(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.failPoison()
		r.publish("a/poison")
		r.publishMany("a/", 2*maxQueued)
		if s := r.runFor(time.Second); s.InFlight != 1+maxQueued {
			t.Errorf("%d messages are in flight, want %d", s.InFlight, 1+maxQueued)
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
