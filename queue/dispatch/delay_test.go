package dispatch_test

import (
	"testing"
	"time"

	"oncegate/lock/decision"
)

const delay = 2 * time.Minute

func TestDuplicateNeitherRestartsNorShortensTheDelay(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Delay = delay
		one, other := f.replica(), f.replica()
		one.accept("a")
		f.expectRuns(time.Minute)
		other.accept("a")
		f.expectRuns(time.Minute - time.Second)
		f.expectRuns(2*time.Second, "a")
	})
}

func TestDelayIsNotLag(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Delay = delay
		f.idle().accept("a", "b/1", "b/2")
		time.Sleep(delay - time.Second)
		backlogs, err := f.store.Backlogs(f.Context(), "shop")
		f.must(err)
		if b := backlogs["stripe"]; b.Events != 3 || b.Overdue != 0 {
			f.Errorf("%d events are overdue by %s, want 3 that are not overdue", b.Events, b.Overdue)
		}
	})
}

func TestEachEventOfAnObjectWaitsForItsOwnDelay(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Delay = delay
		r := f.replica()
		r.accept("a/1", "a/2")
		f.expectRuns(time.Minute)
		r.accept("a/3", "a/4")
		f.expectRuns(time.Minute - time.Second)
		f.expectRuns(2*time.Second, "a/1", "a/2")
		f.expectRuns(time.Minute - 2*time.Second)
		f.expectRuns(2*time.Second, "a/3", "a/4")
	})
}

func TestDelayAppliesOnlyToTheFirstAttempt(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Delay = delay
		f.respondWith(rejected)
		f.replica().accept("a")
		f.expectRuns(delay+15*time.Second, "a", "a")
	})
}

func TestOperatorEndsTheDelay(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Delay = delay
		f.replica().accept("a")
		f.must(f.decide(decision.Due, "a"))
		f.expectRuns(time.Second, "a")
	})
}
