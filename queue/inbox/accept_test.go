package inbox_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/locktest"
)

// An outage is a plan by which all calls fail, for as long as a fault is set.
type outage struct{ fault atomic.Uint32 }

func (o *outage) set(f locktest.Fault)              { o.fault.Store(uint32(f)) }
func (o *outage) plan(locktest.Call) locktest.Fault { return locktest.Fault(o.fault.Load()) }

func TestAcceptedOutlivesItsProcess(t *testing.T) {
	bubble(t, func(r *rig) {
		r.idle().accept("e", "e")
		r.sees(1000 * time.Hour)
		p := r.replica()
		r.replica()
		r.sees(time.Second, "e")
		p.accept("e")
		r.sees(time.Minute)
		if got := r.record("e"); got.Mark != lock.MarkInbox || got.Request != nil || got.Due != 0 || !got.Expires() {
			r.Errorf("done, it is %+v", got)
		}
	})
}

func TestAcceptIsNeverUndone(t *testing.T) {
	bubble(t, func(r *rig) {
		var away outage
		p := r.idle(away.plan)
		away.set(locktest.After)
		if d := p.offer("e", 0); d.Verdict != lock.Unavailable {
			r.Fatalf("verdict %d without the store's word", d.Verdict)
		}
		r.idle().accept("e")
		away.set(locktest.NoFault)
		r.sees(time.Minute)
		r.is("e", lock.StateAccepted)
	})
}

func TestSwitchToInbox(t *testing.T) {
	bubble(t, func(r *rig) {
		r.policy.OnUnknown = lock.HoldUnknown
		old, p := r.idle().gate, r.replica()
		old.Begin(r.Context(), r.request("released")).Attempt.Settle(refused)
		old.Begin(r.Context(), r.request("unknown")).Attempt.Settle(fiveOO)
		running := old.Begin(r.Context(), r.request("running")).Attempt
		if d := p.offer("running", 0); d.Verdict != lock.Busy {
			r.Errorf("verdict %d on what runs for another sender", d.Verdict)
		}
		running.Settle(done)
		p.accept("released", "unknown", "running")
		r.sees(time.Minute, "released")
		r.must(r.decide(decision.Reopen, "unknown"))
		r.sees(time.Second, "unknown")
	})
}

func TestSwitchFromInbox(t *testing.T) {
	bubble(t, func(r *rig) {
		r.idle().accept("e")
		r.settings.On = false
		p := r.idle()
		if d := p.gate.Begin(r.Context(), r.request("new+e")); d.Verdict != lock.Accepted {
			r.Errorf("a sender's verdict is %d", d.Verdict)
			d.Attempt.Settle(unsent)
		}
		p.Start()
		r.sees(time.Second, "e")
	})
}

func TestLapsedHolderErasesNoAcknowledgement(t *testing.T) {
	bubble(t, func(r *rig) {
		var away outage
		attempt := r.idle(away.plan).gate.Begin(r.Context(), r.request("e")).Attempt
		away.set(locktest.Before)
		time.Sleep(5 * time.Second)
		r.replica().accept("e")
		away.set(locktest.NoFault)
		attempt.Settle(refused)
		r.sees(time.Minute, "e")
	})
}

func TestLate2xxIsProof(t *testing.T) {
	for state, tries := range map[lock.State]int{lock.StateAccepted: 0, lock.StateDead: 1} {
		bubble(t, func(r *rig) {
			var away outage
			r.settings.Schedule.MaxTries = tries
			r.behaves(func(string) lock.Ending { away.set(locktest.Before); return done })
			r.replica(away.plan).accept("e")
			r.sees(time.Second, "e")
			r.answers(refused)
			r.replica()
			r.sees(20 * time.Second) // the app may be running
			r.sees(5*time.Second, "e")
			r.is("e", state)
			away.set(locktest.NoFault)
			r.sees(time.Minute)
			r.is("e", lock.StateDone)
		})
	}
}

func TestBatchIsDeliveredOnce(t *testing.T) {
	bubble(t, func(r *rig) {
		r.idle().accept("a+b+c+d+e+f")
		r.answers(refused)
		r.replica()
		r.sees(5*time.Second, "a+b+c+d+e+f")
		r.answers(done)
		r.replica()
		r.sees(time.Minute, "a+b+c+d+e+f")
	})
}

func TestBacklogIsBounded(t *testing.T) {
	for _, limit := range [][2]int64{{2, 1000}, {1000, 6}} {
		bubble(t, func(r *rig) {
			r.settings.MaxEvents, r.settings.MaxBytes, r.settings.Schedule.MaxTries = limit[0], limit[1], 1
			r.answers(refused)
			p, other := r.replica(), r.replica()
			r.after(0) // what is stored during the first count may be counted twice
			p.accept("a", "b")
			for _, at := range []*replica{p, other} { // at once, and when they are dead and counted
				if d := at.offer("c", 0); !errors.Is(d.Err, lock.ErrFull) {
					r.Fatalf("verdict %d, %v", d.Verdict, d.Err)
				}
				at.accept("a")
				r.after(5 * time.Second)
			}
			r.must(r.decide(decision.Discard, "a"))
			r.sees(5 * time.Second)
			other.accept("c")
		})
	}
}

func TestLostKey(t *testing.T) {
	bubble(t, func(r *rig) {
		r.idle().accept("e")
		sealed := r.record("e")
		was := sealed.Version
		sealed.Version, sealed.Request = lock.NewVersion(), []byte("\x01\x02k1 under a key that is gone")
		locktest.MustApply(r, r.store, lock.Change{Expect: was, Next: sealed})
		r.settings.Schedule.MaxTries = 3
		p := r.replica()
		r.sees(time.Minute)
		if got := r.record("e"); got.State != lock.StateDead || got.Reason != lock.ReasonUnreadable || string(got.Request) != string(sealed.Request) {
			r.Fatalf("it is %+v", got)
		}
		p.accept("e") // sent again from the provider's dashboard
		r.sees(time.Second, "e")
	})
}

func TestUnrouted(t *testing.T) {
	bubble(t, func(r *rig) {
		p := r.idle()
		p.accept("a", "b")
		p.SetScopes(nil)
		if scopes, err := p.Unrouted(r.Context()); err != nil || len(scopes) != 1 {
			r.Fatalf("%v, %v", scopes, err)
		}
		if n, err := p.Drop(r.Context(), "stripe", "serve"); n != 2 || err != nil {
			r.Fatalf("%d dropped, %v", n, err)
		}
		if scopes, err := p.Unrouted(r.Context()); err != nil || scopes != nil {
			r.Fatalf("%v, %v", scopes, err)
		}
		r.is("a", lock.StateDead)
	})
}

func TestUnroutedBetweenTwoTries(t *testing.T) {
	bubble(t, func(r *rig) {
		r.answers(timedOut)
		before := r.replica()
		before.accept("stored")
		r.sees(time.Second, "stored")
		before.Stop()
		before.gate.Begin(r.Context(), r.request("its sender's")).Attempt.Settle(fiveOO)

		p := r.idle()
		p.accept("running")
		req := r.request("running")
		req.Due, req.Policy.Schedule = &lock.DueEvent{Record: r.record("running")}, &r.settings.Schedule
		defer p.gate.Begin(r.Context(), req).Attempt.Settle(timedOut)
		p.SetScopes(nil)
		if scopes, err := p.Unrouted(r.Context()); err != nil || len(scopes) != 1 {
			r.Fatalf("%v, %v", scopes, err)
		}
		if n, err := p.Drop(r.Context(), "stripe", "serve"); n != 2 || err != nil {
			r.Fatalf("%d dropped, %v", n, err)
		}
		r.is("its sender's", lock.StateUnknown)
		r.is("running", lock.StateDead)
		if got := r.record("stored"); got.State != lock.StateDead || got.Mark&lock.MarkDoubt == 0 || got.RunsUntil == 0 {
			r.Errorf("%s, mark %b, the app may run for %s", got.State, got.Mark, got.RunsUntil)
		}
	})
}

func TestVeryLateFailureRunsNothingAgain(t *testing.T) {
	bubble(t, func(r *rig) {
		var away outage
		r.policy.Retention = time.Minute
		r.behaves(func(string) lock.Ending { away.set(locktest.Before); return refused })
		r.replica(away.plan).accept("e")
		r.sees(time.Second, "e")
		r.answers(done)
		r.replica()
		r.sees(2*time.Minute, "e")
		r.is("e", lock.StateNone)
		away.set(locktest.NoFault)
		r.sees(time.Minute)
		r.is("e", lock.StateDead)
	})
}
