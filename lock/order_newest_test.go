package lock_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
)

var orderSeries = lock.SeriesKey("shop", "order", "7")

// stamped begins an event without an object lock and checks that Older returns want.
func (r *fixture) stamped(g *lock.Gate, id string, stamp int64, want bool) *lock.Attempt {
	r.t.Helper()
	a := r.begin(g, request(id), lock.Run).Attempt
	if older, err := a.Older(orderSeries, lock.Stamp{Whole: stamp}, lockWait); err != nil || older != want {
		r.t.Errorf("%s: older: %v (%v), want %v", id, older, err, want)
	}
	return a
}

func TestOlder(t *testing.T) {
	runInFakeTime(t, "an event is older only if a done event has a greater stamp", func(_ *testing.T, r *fixture) {
		one, other := r.gate(), r.gate()
		for i := range int64(40) {
			r.stamped(one, fmt.Sprint("new", i), 10*i, false).Settle(done("ok"))
			r.stamped(other, fmt.Sprint("old", i), 10*i-1, true).Settle(done("ok"))
			r.stamped(other, fmt.Sprint("tie", i), 10*i, false).Settle(done("ok"))
		}
		for i := range int64(40) {
			r.stamped(one, fmt.Sprint("failing", i), 1000+i, false).Settle(serverError)
		}
		r.stamped(one, "behind failures", 389, true)
	})
	runInFakeTime(t, "a failed event counts only after an operator marks it done", func(t *testing.T, r *fixture) {
		g := r.gate()
		r.stamped(g, "a", 5, false).Settle(serverError)
		r.stamped(g, "b", 7, false).Settle(released)
		r.stamped(g, "c", 3, false).Settle(done("ok"))
		d := decision.Decision{Verb: decision.Done, Key: item("a").Key, Version: r.record("a").Version, Who: "root", Why: "seen", Retention: time.Hour}
		if err := decision.Decide(t.Context(), r.store, []decision.Decision{d})[0].Err; err != nil {
			t.Fatal(err)
		}
		r.stamped(g, "d", 4, true)
		r.stamped(g, "b", 7, false)
	})
	runInFakeTime(t, "Older waits for a newer running event", func(t *testing.T, r *fixture) {
		g := r.gate()
		newer := r.stamped(g, "a", 5, false)
		if _, err := r.begin(g, request("b"), lock.Run).Attempt.Older(orderSeries, lock.Stamp{Whole: 4}, lockWait); !errors.Is(err, lock.ErrObjectLocked) {
			t.Errorf("Older returned %v, want ErrObjectLocked", err)
		}
		time.AfterFunc(time.Second, func() { newer.Settle(done("ok")) })
		r.stamped(g, "c", 4, true)
	})
}
