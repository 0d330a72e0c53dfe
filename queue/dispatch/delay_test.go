package dispatch_test

import (
	"testing"
	"time"

	"oncegate/lock/decision"
)

const delay = 2 * time.Minute

func TestDuplicateNeitherRestartsNorShortensTheDelay(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.settings.Delay = delay
		one, other := r.replica(), r.replica()
		one.accept("a")
		r.expectRuns(time.Minute)
		other.accept("a")
		r.expectRuns(time.Minute - time.Second)
		r.expectRuns(2*time.Second, "a")
	})
}

func TestDelayIsNotLag(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.settings.Delay = delay
		r.idle().accept("a", "b/1", "b/2")
		time.Sleep(delay - time.Second)
		backlogs, err := r.store.Backlogs(r.Context(), "shop")
		r.must(err)
		if b := backlogs["stripe"]; b.Events != 3 || b.Overdue != 0 {
			r.Errorf("%d events are overdue by %s, want 3 that are not overdue", b.Events, b.Overdue)
		}
	})
}

func TestEachEventOfAnObjectWaitsForItsOwnDelay(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.settings.Delay = delay
		p := r.replica()
		p.accept("a/1", "a/2")
		r.expectRuns(time.Minute)
		p.accept("a/3", "a/4")
		r.expectRuns(time.Minute - time.Second)
		r.expectRuns(2*time.Second, "a/1", "a/2")
		r.expectRuns(time.Minute - 2*time.Second)
		r.expectRuns(2*time.Second, "a/3", "a/4")
	})
}

func TestDelayAppliesOnlyToTheFirstAttempt(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.settings.Delay = delay
		r.respondWith(rejected)
		r.replica().accept("a")
		r.expectRuns(delay+15*time.Second, "a", "a")
	})
}

func TestOperatorEndsTheDelay(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.settings.Delay = delay
		r.replica().accept("a")
		r.must(r.decide(decision.Due, "a"))
		r.expectRuns(time.Second, "a")
	})
}
