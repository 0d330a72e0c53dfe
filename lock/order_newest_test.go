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

// stamped begins an event, without a turn, and wants it to be found older or not.
func (r *rig) stamped(g *lock.Gate, id string, stamp int64, want bool) *lock.Attempt {
	r.t.Helper()
	a := r.begin(g, ask(id), lock.Run).Attempt
	if older, err := a.Older(orderSeries, lock.Stamp{Whole: stamp}, turnWait); err != nil || older != want {
		r.t.Errorf("%s: older: %v (%v), want %v", id, older, err, want)
	}
	return a
}

func TestOlder(t *testing.T) {
	bubble(t, "than what is done, however much; a tie is not", func(_ *testing.T, r *rig) {
		one, other := r.gate(), r.gate()
		for i := range int64(40) {
			r.stamped(one, fmt.Sprint("new", i), 10*i, false).Settle(done("ok"))
			r.stamped(other, fmt.Sprint("old", i), 10*i-1, true).Settle(done("ok"))
			r.stamped(other, fmt.Sprint("tie", i), 10*i, false).Settle(done("ok"))
		}
		for i := range int64(40) {
			r.stamped(one, fmt.Sprint("failing", i), 1000+i, false).Settle(fiveOO)
		}
		r.stamped(one, "behind failures", 389, true)
	})
	bubble(t, "not than what failed, until an operator says that it is done", func(t *testing.T, r *rig) {
		g := r.gate()
		r.stamped(g, "a", 5, false).Settle(fiveOO)
		r.stamped(g, "b", 7, false).Settle(released)
		r.stamped(g, "c", 3, false).Settle(done("ok"))
		d := decision.Decision{Verb: decision.Done, Key: item("a").Key, Version: r.record("a").Version, Who: "root", Why: "seen", Retention: time.Hour}
		if err := decision.Decide(t.Context(), r.store, []decision.Decision{d})[0].Err; err != nil {
			t.Fatal(err)
		}
		r.stamped(g, "d", 4, true)
		r.stamped(g, "b", 7, false)
	})
	bubble(t, "a newer one that runs is waited for", func(t *testing.T, r *rig) {
		g := r.gate()
		newer := r.stamped(g, "a", 5, false)
		if _, err := r.begin(g, ask("b"), lock.Run).Attempt.Older(orderSeries, lock.Stamp{Whole: 4}, turnWait); !errors.Is(err, lock.ErrNoTurn) {
			t.Errorf("beside it: %v", err)
		}
		time.AfterFunc(time.Second, func() { newer.Settle(done("ok")) })
		r.stamped(g, "c", 4, true)
	})
}
