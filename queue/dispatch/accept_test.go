package dispatch_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/inbox"
	"oncegate/lock/locktest"
)

// An outage makes all store calls fail while a fault is set.
type outage struct{ fault atomic.Uint32 }

func (o *outage) set(f locktest.Fault)              { o.fault.Store(uint32(f)) }
func (o *outage) plan(locktest.Call) locktest.Fault { return locktest.Fault(o.fault.Load()) }

func TestAcceptedOutlivesItsProcess(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.idle().accept("e", "e")
		r.expectRuns(1000 * time.Hour)
		p := r.replica()
		r.replica()
		r.expectRuns(time.Second, "e")
		p.accept("e")
		r.expectRuns(time.Minute)
		got := r.record("e")
		if got.Mark != lock.MarkDeferred {
			r.Errorf("mark = %v, want MarkDeferred", got.Mark)
		}
		if got.Request != nil {
			r.Error("the request is still stored after delivery")
		}
		if got.Schedule.Due != 0 {
			r.Errorf("Due = %v, want 0", got.Schedule.Due)
		}
		if !got.Expires() {
			r.Error("the delivered event never expires")
		}
	})
}

func TestAcceptIsNeverUndone(t *testing.T) {
	bubble(t, func(r *fixture) {
		var faults outage
		p := r.idle(faults.plan)
		faults.set(locktest.After)
		if d := p.offer("e"); d.Verdict != lock.Unavailable {
			r.Fatalf("verdict = %d after a lost store reply, want Unavailable", d.Verdict)
		}
		r.idle().accept("e")
		faults.set(locktest.NoFault)
		r.expectRuns(time.Minute)
		r.expectState("e", lock.StateAccepted)
	})
}

func TestSwitchToInbox(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.policy.OnUnknown = lock.HoldUnknown
		old, p := r.idle().gate, r.replica()
		old.Begin(r.Context(), r.request("released")).Attempt.Settle(rejected)
		old.Begin(r.Context(), r.request("unknown")).Attempt.Settle(serverError)
		running := old.Begin(r.Context(), r.request("running")).Attempt
		if d := p.offer("running"); d.Verdict != lock.Busy {
			r.Errorf("verdict = %d for an event that is running synchronously, want Busy", d.Verdict)
		}
		running.Settle(done)
		p.accept("released", "unknown", "running")
		r.expectRuns(time.Minute, "released")
		r.must(r.decide(decision.Reopen, "unknown"))
		r.expectRuns(time.Second, "unknown")
	})
}

func TestSwitchFromInbox(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.idle().accept("e")
		r.direct = true
		p := r.idle()
		if d := p.gate.Begin(r.Context(), r.request("new+e")); d.Verdict != lock.Accepted {
			r.Errorf("verdict = %d for a batch with a stored event, want Accepted", d.Verdict)
			d.Attempt.Settle(unsent)
		}
		p.Start()
		r.expectRuns(time.Second, "e")
	})
}

func TestExpiredHolderCannotOverwriteStoredEvent(t *testing.T) {
	bubble(t, func(r *fixture) {
		var faults outage
		attempt := r.idle(faults.plan).gate.Begin(r.Context(), r.request("e")).Attempt
		faults.set(locktest.Before)
		time.Sleep(5 * time.Second)
		r.replica().accept("e")
		faults.set(locktest.NoFault)
		attempt.Settle(rejected)
		r.expectRuns(time.Minute, "e")
	})
}

func TestLate2xxMarksEventDone(t *testing.T) {
	for state, tries := range map[lock.State]int{lock.StateAccepted: 0, lock.StateDead: 1} {
		bubble(t, func(r *fixture) {
			var faults outage
			r.settings.Schedule.MaxTries = tries
			r.setApp(func(string) lock.Outcome { faults.set(locktest.Before); return done })
			r.replica(faults.plan).accept("e")
			r.expectRuns(time.Second, "e")
			r.respondWith(rejected)
			r.replica()
			r.expectRuns(20 * time.Second) // no retry while the app may still be running
			r.expectRuns(5*time.Second, "e")
			r.expectState("e", state)
			faults.set(locktest.NoFault)
			r.expectRuns(time.Minute)
			r.expectState("e", lock.StateDone)
		})
	}
}

func TestBatchIsDeliveredOnce(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.idle().accept("a+b+c+d+e+f")
		r.respondWith(rejected)
		r.replica()
		r.expectRuns(5*time.Second, "a+b+c+d+e+f")
		r.respondWith(done)
		r.replica()
		r.expectRuns(time.Minute, "a+b+c+d+e+f")
	})
}

func TestBacklogIsBounded(t *testing.T) {
	for _, limit := range [][2]int64{{2, 1000}, {1000, 6}} {
		bubble(t, func(r *fixture) {
			r.settings.MaxEvents, r.settings.MaxBytes, r.settings.Schedule.MaxTries = limit[0], limit[1], 1
			r.respondWith(rejected)
			p, other := r.replica(), r.replica()
			r.after(0) // let the first count finish, or it could count these events twice
			p.accept("a", "b")
			for _, at := range []*replica{p, other} { // p is full at once, and other after it has counted the dead letters
				if d := at.offer("c"); !errors.Is(d.Err, inbox.ErrFull) {
					r.Fatalf("verdict %d, %v", d.Verdict, d.Err)
				}
				at.accept("a")
				r.after(5 * time.Second)
			}
			r.must(r.decide(decision.Discard, "a"))
			r.expectRuns(5 * time.Second)
			other.accept("c")
		})
	}
}

func TestLostKey(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.idle().accept("e")
		sealed := r.record("e")
		was := sealed.Version
		sealed.Version, sealed.Request = lock.NewVersion(), []byte("\x01\x02k1 under a key that is gone")
		locktest.MustApply(r, r.store, lock.Change{Expect: was, Next: sealed})
		r.settings.Schedule.MaxTries = 3
		p := r.replica()
		r.expectRuns(time.Minute)
		got := r.record("e")
		if got.State != lock.StateDead {
			r.Fatalf("state = %v, want dead", got.State)
		}
		if got.Cause != lock.CauseUnreadable {
			r.Fatalf("cause = %q, want %q", got.Cause, lock.CauseUnreadable)
		}
		if string(got.Request) != string(sealed.Request) {
			r.Fatalf("stored request = %q, want %q", got.Request, sealed.Request)
		}
		p.accept("e") // sent again from the provider's dashboard
		r.expectRuns(time.Second, "e")
	})
}

func TestUnrouted(t *testing.T) {
	bubble(t, func(r *fixture) {
		p := r.idle()
		p.accept("a", "b")
		p.SetScopes(nil)
		if scopes, err := p.Unrouted(r.Context()); err != nil || len(scopes) != 1 {
			r.Fatalf("Unrouted = %v, %v; want one scope", scopes, err)
		}
		if n, err := p.Drop(r.Context(), "stripe", "serve"); n != 2 || err != nil {
			r.Fatalf("%d dropped, %v", n, err)
		}
		if scopes, err := p.Unrouted(r.Context()); err != nil || scopes != nil {
			r.Fatalf("Unrouted after Drop = %v, %v; want none", scopes, err)
		}
		r.expectState("a", lock.StateDead)
	})
}

func TestUnroutedBetweenTwoTries(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.respondWith(timedOut)
		before := r.replica()
		before.accept("stored")
		r.expectRuns(time.Second, "stored")
		before.Stop()
		before.gate.Begin(r.Context(), r.request("synchronous")).Attempt.Settle(serverError)

		p := r.idle()
		p.accept("running")
		req := r.request("running")
		req.Due = new(r.record("running"))
		req.Policy = &inbox.NewPolicy(&r.policy, r.settings.Schedule).Claims
		defer p.gate.Begin(r.Context(), req).Attempt.Settle(timedOut)
		p.SetScopes(nil)
		if scopes, err := p.Unrouted(r.Context()); err != nil || len(scopes) != 1 {
			r.Fatalf("Unrouted = %v, %v; want one scope", scopes, err)
		}
		if n, err := p.Drop(r.Context(), "stripe", "serve"); n != 2 || err != nil {
			r.Fatalf("%d dropped, %v", n, err)
		}
		r.expectState("synchronous", lock.StateUnknown)
		r.expectState("running", lock.StateDead)
		r.expectState("stored", lock.StateDead)
		got := r.record("stored")
		if got.Mark&lock.MarkUncertain == 0 {
			r.Errorf("mark = %b, want MarkUncertain set", got.Mark)
		}
		if got.RunsUntil == 0 {
			r.Error("RunsUntil = 0, want the time for which the app may still be running")
		}
	})
}

func TestVeryLateFailureCausesNoRetry(t *testing.T) {
	bubble(t, func(r *fixture) {
		var faults outage
		r.policy.Retention = time.Minute
		r.setApp(func(string) lock.Outcome { faults.set(locktest.Before); return rejected })
		r.replica(faults.plan).accept("e")
		r.expectRuns(time.Second, "e")
		r.respondWith(done)
		r.replica()
		r.expectRuns(2*time.Minute, "e")
		r.expectState("e", lock.StateNone)
		faults.set(locktest.NoFault)
		r.expectRuns(time.Minute)
		r.expectState("e", lock.StateDead)
	})
}
