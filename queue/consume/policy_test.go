package consume

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// failFor makes every try end with a verdict for a while, and returns a function that reports
// whether that time lasts.
func (f *fixture) failFor(d time.Duration, verdict Verdict) (failing func() bool) {
	end := time.Now().Add(d)
	failing = func() bool { return time.Now().Before(end) }
	f.response = func(string, int) Verdict {
		if failing() {
			return verdict
		}
		return Done
	}
	return failing
}

// failPoison makes the messages fail whose name contains "poison".
func (f *fixture) failPoison() {
	f.response = func(name string, _ int) Verdict {
		if strings.Contains(name, "poison") {
			return Failed
		}
		return Done
	}
}

func (f *fixture) publishMany(prefix string, n int) {
	for i := range n {
		f.publish(fmt.Sprint(prefix, i))
	}
}

func TestShortFailureCausesShortDelay(t *testing.T) {
	for _, messages := range []int{1, 100} {
		withFixture(t, func(f *fixture) {
			f.queue.Tries = 10
			f.failFor(5*time.Second, Failed)
			f.publishMany("m", messages)
			if q := f.runFor(10 * time.Second); q.Done != int64(messages) {
				t.Errorf("%d of %d messages are done", q.Done, messages)
			}
		})
	}
}

func TestMaintenanceUsesNoTriesOnAQuietQueue(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.queue.Tries = 1
		f.appIsDown = f.failFor(time.Hour, Failed)
		f.publish("gateway")
		m := f.publish("gateway redriven")
		m.Receipt = redrivenReceipt{m.Receipt.(fixtureReceipt), true}
		if q := f.runFor(time.Hour + 2*lastBackoff); q.Done != 2 {
			t.Errorf("unexpected status %+v", q)
		}
	})
}

func TestMessageThatKillsItsWorkerBecomesDeadLetter(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.response = sequence(Failed)
		f.publish("gateway")
		f.runFor(time.Minute)
		f.want("", "try gateway, try gateway, try gateway, dead gateway")
	})
}

func TestMessageThatKillsTheWholeAppBecomesDeadLetter(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var restarted time.Time
		f.response = func(string, int) Verdict {
			restarted = time.Now().Add(f.queue.Backoff / 2)
			return Failed
		}
		f.appIsDown = func() bool { return time.Now().Before(restarted) }
		f.publish("gateway")
		if q := f.runFor(10 * time.Minute); q.Dead != 1 {
			t.Errorf("unexpected status %+v", q)
		}
	})
}

func TestSuccessesOverruleTheCheck(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.failPoison()
		f.appIsDown = func() bool { return true }
		f.publish("gateway poison")
		for i := range 300 {
			f.publish(fmt.Sprint("good", i))
			f.runFor(time.Second)
		}
		f.want("dead", "dead gateway poison")
	})
}

func TestBacklogOfOneObjectLeavesRoomForOthers(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.failPoison()
		f.publish("a/poison")
		f.publishMany("a/", 10*fixtureWindow)
		f.publishMany("good", 100)
		if q := f.runFor(f.queue.Backoff); q.Done != 100 {
			t.Errorf("%d of the other 100 messages are done", q.Done)
		}
	})
}

func TestMessagesBehindOneObjectAreLimited(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.failPoison()
		f.publish("a/poison")
		f.publishMany("a/", 2*maxQueued)
		if q := f.runFor(time.Second); q.InFlight != 1+maxQueued {
			t.Errorf("%d messages are in flight, want %d", q.InFlight, 1+maxQueued)
		}
	})
}

func TestIdleTimeCountsOnlyWhileMessagesWait(t *testing.T) {
	withFixture(t, func(f *fixture) {
		if q := f.runFor(time.Hour); q.Idle > lagEvery.Seconds() {
			t.Errorf("an empty queue is idle for %v seconds", q.Idle)
		}
		f.response = sequence(Busy)
		f.publish("m")
		if q := f.runFor(time.Hour); q.Idle < time.Hour.Seconds() {
			t.Errorf("a message has waited for an hour, but Idle is %v seconds", q.Idle)
		}
	})
}

func TestDeletedMessagesAddUpAcrossSessions(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.deleted.Store(50)
		f.runFor(time.Minute)
		f.breaks <- ErrSessionOver
		f.deleted.Store(7)
		if q := f.runFor(time.Minute); q.Deleted != 57 || q.LastDeleted.IsZero() {
			t.Errorf("unexpected status %+v", q)
		}
	})
}

func TestChangedSettingsKeepDeadLettersAndDeletedMessages(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.failPoison()
		f.publish("poison")
		f.deleted.Store(50)
		f.runFor(time.Minute)
		f.queue.Tries++
		q := f.runFor(time.Minute)
		if q.Dead != 1 || q.LastDead.IsZero() {
			t.Errorf("got %d dead letters, the last at %v; want 1", q.Dead, q.LastDead)
		}
		if q.Deleted != 50 || q.LastDeleted.IsZero() {
			t.Errorf("got %d deleted messages, the last at %v; want 50", q.Deleted, q.LastDeleted)
		}
	})
}

func TestOnlyAFailedMessageMakesItsEventADeadLetter(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.response = func(name string, _ int) Verdict {
			return map[string]Verdict{"done": Done, "failed": Failed, "mismatch": Invalid}[name]
		}
		for _, name := range []string{"done", "failed", "mismatch"} {
			f.publish(name)
		}
		f.runFor(time.Minute)
		if got := f.deadEvents; len(got) != 1 || got[0] != "failed" {
			t.Errorf("the dead events are %v, want only the failed one", got)
		}
	})
}
