package lock_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/locktest"
)

const (
	turnWait     = 3 * time.Second
	turnAppLimit = 20 * time.Second
)

var unsentEnding = lock.Ending{State: lock.StateReleased, Reason: lock.ReasonWaiting}

func turnsOn(objects ...string) (turns []lock.Turn) {
	for _, object := range objects {
		turns = append(turns, lock.Turn{Kind: "order", Object: object, Wait: turnWait, Refuse: true})
	}
	return turns
}

// about is the request of an event that refuses to go without its objects' turns.
func about(id string, objects ...string) *lock.Request {
	return with(ask(id), func(req *lock.Request, p *lock.Policy) { req.Turns, p.AppLimit = turnsOn(objects...), turnAppLimit })
}

// inTurn takes a request up to its first byte, or settles it as unsent.
func (r *rig) inTurn(g *lock.Gate, req *lock.Request) (*lock.Attempt, error) {
	d := g.Begin(r.t.Context(), req)
	if d.Verdict != lock.Run {
		return nil, fmt.Errorf("verdict %d", d.Verdict)
	}
	err := d.Attempt.Await()
	if err == nil {
		err = d.Attempt.Start()
	}
	if err != nil {
		d.Attempt.Settle(unsentEnding)
	}
	return d.Attempt, err
}

// startsAfter wants a request to reach its first byte after a time, give or take a few polls.
func (r *rig) startsAfter(want time.Duration, g *lock.Gate, req *lock.Request) *lock.Attempt {
	r.t.Helper()
	began := time.Now()
	a, err := r.inTurn(g, req)
	if err != nil {
		r.t.Fatalf("%s: %v", req.Items[0].Text, err)
	}
	r.t.Cleanup(func() {
		synctest.Wait()
		if !a.IsSettled() {
			a.Settle(broken)
		}
	})
	if took := time.Since(began); (took - want).Abs() > 100*time.Millisecond {
		r.t.Errorf("%s started after %v, want %v", req.Items[0].Text, took, want)
	}
	return a
}

func (r *rig) getsNoTurn(g *lock.Gate, req *lock.Request) {
	r.t.Helper()
	a, err := r.inTurn(g, req)
	if err == nil {
		a.Settle(broken)
	}
	if !errors.Is(err, lock.ErrNoTurn) {
		r.t.Errorf("%s: %v, want no turn", req.Items[0].Text, err)
	}
}

// gateWithFault returns a Gate whose calls to the store all meet the fault that was set last.
func (r *rig) gateWithFault() (*lock.Gate, func(locktest.Fault)) {
	var fault atomic.Int32
	g := r.gate(locktest.NewFlaky(r.store.Sibling(), func(locktest.Call) locktest.Fault { return locktest.Fault(fault.Load()) }))
	return g, func(f locktest.Fault) { fault.Store(int32(f)) }
}

func (r *rig) roundTrips() int {
	return r.count(lock.EventWriteRoundTrip) + r.count(lock.EventReadRoundTrip)
}

// noTurnsLeft wants nothing to be left of turns, in the store or in memory.
func (r *rig) noTurnsLeft(gates ...*lock.Gate) {
	r.t.Helper()
	time.Sleep(time.Millisecond)
	synctest.Wait()
	left, err := r.store.List(r.t.Context(), lock.Filter{Namespace: "shop", Scope: lock.TurnScope + "order"}, lock.Cursor{}, 10)
	if err != nil || len(left) > 0 {
		r.t.Errorf("%d turns are left in the store (%v)", len(left), err)
	}
	for _, g := range gates {
		if n := g.TurnsInMemory(); n > 0 {
			r.t.Errorf("%d are left in memory", n)
		}
	}
}

func TestTurnEnds(t *testing.T) {
	for name, c := range map[string]struct {
		ending lock.Ending
		after  time.Duration
	}{
		"at once with a 2xx":                    {done("ok"), time.Second},
		"at once with a 500":                    {fiveOO, time.Second},
		"at once where nothing was sent":        {unsentEnding, time.Second},
		"with the app limit, without an answer": {broken, turnAppLimit},
	} {
		bubble(t, name, func(t *testing.T, r *rig) {
			one, other := r.gate(), r.gate()
			first := r.startsAfter(0, one, about("a", "7"))
			r.startsAfter(0, other, about("of another object", "8")).Settle(done("ok"))
			time.AfterFunc(time.Second, func() { first.Settle(c.ending) })
			next := about("b", "7")
			next.Turns[0].Wait = time.Minute
			second := r.startsAfter(c.after, other, next)
			if second.Number() != 1 || second.SecondRun() || r.record("b").Reason != "" {
				t.Errorf("the wait shows in the claim: %+v", r.record("b"))
			}
			second.Settle(done("ok"))
			r.noTurnsLeft(one, other)
		})
	}
	for _, appLimit := range []time.Duration{0, turnAppLimit} {
		bubble(t, fmt.Sprint("of a holder that never comes back, app limit ", appLimit), func(_ *testing.T, r *rig) {
			dying, fail := r.gateWithFault()
			first, next := about("a", "7"), about("b", "7")
			first.Policy.AppLimit, next.Turns[0].Wait = appLimit, time.Minute
			r.startsAfter(0, dying, first)
			fail(locktest.Before)
			r.startsAfter(policy.Lease+appLimit, r.gate(), next)
		})
	}
	bubble(t, "not while a holder without an app limit lives", func(_ *testing.T, r *rig) {
		first := about("a", "7")
		first.Policy.AppLimit = 0
		r.startsAfter(0, r.gate(), first)
		time.Sleep(time.Minute)
		r.getsNoTurn(r.gate(), about("b", "7"))
	})
}

func TestTurnIsNoClaim(t *testing.T) {
	bubble(t, "after the wait an event is refused, or overtakes", func(_ *testing.T, r *rig) {
		g := r.gate()
		r.startsAfter(0, g, about("a", "7"))
		r.getsNoTurn(g, about("b", "7"))
		overtaking := about("b", "7")
		overtaking.Turns[0].Refuse = false
		r.startsAfter(turnWait, g, overtaking).Settle(done("ok"))
		r.getsNoTurn(r.gate(), about("c", "7"))
	})
	bubble(t, "what is done is answered at once, and keeps no turn", func(t *testing.T, r *rig) {
		one, other := r.gate(), r.gate()
		r.startsAfter(0, one, about("a", "7")).Settle(done("ok"))
		time.Sleep(time.Second)
		r.begin(other, about("a", "7"), lock.Replay)
		r.noTurnsLeft(one, other)
		r.startsAfter(0, one, about("b", "7"))
		began := time.Now()
		r.begin(r.gate(), about("a", "7"), lock.Replay)
		if time.Since(began) > 0 {
			t.Error("a duplicate waited for the turn")
		}
	})
	bubble(t, "who dies while it waits leaves no doubt", func(t *testing.T, r *rig) {
		dying, fail := r.gateWithFault()
		first := r.startsAfter(0, r.gate(), about("a", "7"))
		go r.inTurn(dying, about("b", "7"))
		time.Sleep(time.Second)
		fail(locktest.Before)
		first.Settle(done("ok"))
		time.Sleep(10 * time.Second)
		retry := about("b", "7")
		retry.Policy.OnUnknown = lock.HoldUnknown
		if r.startsAfter(0, r.gate(), retry).SecondRun() {
			t.Error("it counts as a second run")
		}
	})
	bubble(t, "nothing is sent on a turn that was lost", func(t *testing.T, r *rig) {
		slow := r.begin(r.gate(), about("a", "7"), lock.Run).Attempt
		if err := slow.Await(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(policy.Lease + turnAppLimit)
		r.startsAfter(0, r.gate(), about("b", "7"))
		if err := slow.Start(); !errors.Is(err, lock.ErrNoTurn) {
			t.Errorf("start: %v", err)
		}
	})
}

func TestTurnInOutage(t *testing.T) {
	for _, fault := range []locktest.Fault{locktest.Before, locktest.After, locktest.Late} {
		bubble(t, fmt.Sprint("at the begin, fault ", fault), func(_ *testing.T, r *rig) {
			g, fail := r.gateWithFault()
			fail(fault)
			r.begin(g, about("a", "7"), lock.Unavailable)
			fail(locktest.NoFault)
			time.Sleep(time.Second)
			r.startsAfter(0, r.gate(), about("b", "7"))
		})
		bubble(t, fmt.Sprint("at the settle, fault ", fault), func(_ *testing.T, r *rig) {
			g, fail := r.gateWithFault()
			a := r.startsAfter(0, g, about("a", "7"))
			fail(fault)
			a.Settle(done("ok"))
			fail(locktest.NoFault)
			time.Sleep(time.Second)
			r.startsAfter(0, g, about("b", "7"))
		})
	}
}

func TestDelay(t *testing.T) {
	bubble(t, "counts from the first arrival, and holds no turn", func(t *testing.T, r *rig) {
		g, delayed := r.gate(), about("a", "7")
		delayed.Delay = 5 * time.Second
		time.AfterFunc(time.Second, func() {
			r.startsAfter(0, g, about("b", "7")).Settle(done("ok"))
			if why := r.record("a").Reason; why != lock.ReasonWaiting {
				t.Errorf("meanwhile it is %q", why)
			}
		})
		r.startsAfter(5*time.Second, g, delayed).Settle(released)
		r.startsAfter(0, g, delayed)
	})
}

func TestTurnByTheStoresClock(t *testing.T) {
	bubble(t, "a step shortens it, and a leap ends it", func(_ *testing.T, r *rig) {
		r.startsAfter(0, r.gate(), about("a", "7"))
		r.store.Advance(turnAppLimit / 2)
		r.getsNoTurn(r.gate(), about("b", "7"))
		r.store.Advance(turnAppLimit)
		r.startsAfter(0, r.gate(), about("b", "7"))
	})
}
