package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/locktest"
	"oncegate/queue/inbox"
)

func numbered(prefix string, n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("%s%04d", prefix, i))
	}
	return ids
}

func TestOnlyABeginSaysThatItsRequestStays(t *testing.T) {
	bubble(t, func(r *rig) {
		var same []lock.State
		r.replica(func(call locktest.Call) locktest.Fault {
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, c := range call.Batch {
				if c.SameRequest {
					same = append(same, c.Next.State)
				}
			}
			return locktest.NoFault
		}).accept("e")
		r.sees(time.Second, "e")
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.Equal(same, []lock.State{lock.StateRunning}) {
			r.Errorf("it was said of %v", same)
		}
	})
}

func TestScheduleEndsInDead(t *testing.T) {
	for _, ending := range []lock.Ending{refused, fiveOO} {
		bubble(t, func(r *rig) {
			r.settings.Schedule = lock.Schedule{Backoff: []time.Duration{10 * time.Second, 30 * time.Second}, MaxAge: time.Minute}
			r.answers(ending)
			p := r.replica()
			p.accept("e")
			runs := r.sees(3*time.Minute, "e", "e", "e", "e")
			for i, want := range []time.Duration{10 * time.Second, 30 * time.Second, 30 * time.Second} {
				if got := runs[i+1].at - runs[i].at; got < want || got > want*11/10+time.Second {
					r.Errorf("pause %d was %s", i, got)
				}
			}
			p.accept("e")
			r.is("e", lock.StateDead)
			for _, verb := range []decision.Verb{decision.Forget, decision.Erase} {
				if err := r.decide(verb, "e"); !errors.Is(err, decision.ErrRefused) {
					r.Errorf("%s: %v", verb, err)
				}
			}
			r.must(r.decide(decision.Reopen, "e"))
			r.sees(15*time.Second, "e", "e")
			r.answers(done)
			r.must(r.decide(decision.Due, "e"))
			r.sees(time.Second, "e")
			r.is("e", lock.StateDone)
		})
	}
}

func TestWhatAnEndingSaysOfTheNextTry(t *testing.T) {
	later, never := refused, refused
	later.RetryAfter, never.GiveUp = 50*time.Second, true
	for name, c := range map[string]struct {
		ending lock.Ending
		runs   int
	}{"Retry-After": {later, 2}, "give_up_on": {never, 1}, "the app may be running": {timedOut, 3}, "tries": {refused, 4}, "unsent": {unsent, 6}} {
		bubble(t, func(r *rig) {
			r.settings.Schedule.MaxTries = 4
			r.answers(c.ending)
			r.replica().accept("e")
			if runs := r.after(59 * time.Second); len(runs) != c.runs {
				r.Errorf("%s: %v", name, runs)
			}
		})
	}
}

type witness lock.WitnessResult

func (w witness) Ask(context.Context, lock.Question) (lock.WitnessResult, error) {
	time.Sleep(time.Second)
	return lock.WitnessResult(w), nil
}

func TestUnknownFollowsThePolicy(t *testing.T) {
	for _, c := range []struct {
		policy lock.UnknownPolicy
		says   lock.WitnessResult
		runs   int
		state  lock.State
	}{
		{lock.RetryUnknown, 0, 2, lock.StateDead},
		{lock.HoldUnknown, 0, 1, lock.StateUnknown},
		{lock.WitnessUnknown, lock.WitnessYes, 1, lock.StateDone},
		{lock.WitnessUnknown, lock.WitnessNo, 2, lock.StateDead},
		{lock.WitnessUnknown, lock.WitnessHold, 1, lock.StateUnknown},
		{lock.WitnessUnknown, lock.WitnessNothing, 1, lock.StateUnknown},
		{lock.WitnessUnknown, lock.WitnessRetry, 2, lock.StateDead},
	} {
		bubble(t, func(r *rig) {
			r.policy.OnUnknown, r.policy.Witness, r.settings.Schedule.MaxTries = c.policy, witness(c.says), 2
			r.answers(fiveOO)
			r.replica().accept("e")
			if runs, got := r.after(time.Minute), r.record("e"); len(runs) != c.runs || got.State != c.state || got.Scheduled() {
				r.Errorf("%+v: %v, then %s and due in %s", c, runs, got.State, got.Due)
			}
		})
	}
}

func TestConcurrencyAndRate(t *testing.T) {
	for _, c := range []struct {
		interval, app time.Duration
		runs          int
	}{{0, time.Minute, 4}, {time.Second, 0, 10}, {0, 0, 600}} {
		bubble(t, func(r *rig) {
			r.settings.Interval = c.interval
			r.behaves(func(string) lock.Ending { time.Sleep(c.app); return done })
			r.idle().accept(numbered("e", c.runs+5)[:min(c.runs+5, 600)]...)
			r.replica()
			if runs := r.after(9500 * time.Millisecond); len(runs) != c.runs {
				r.Errorf("%+v: %d runs", c, len(runs))
			}
		})
	}
}

func TestReplicasShareABacklog(t *testing.T) {
	bubble(t, func(r *rig) {
		r.idle().accept(numbered("e", 600)...)
		for range 3 {
			r.replica()
		}
		if runs := r.after(5 * time.Second); len(runs) != 600 || runs[599].at > 1200*time.Millisecond { // one alone takes 1.5 s
			r.Errorf("%d runs, the last at %s", len(runs), runs[len(runs)-1].at)
		}
	})
}

func TestBreaker(t *testing.T) {
	bubble(t, func(r *rig) {
		r.answers(unsent)
		p := r.replica()
		p.accept(numbered("e", 100)...)
		if runs := r.after(time.Minute); len(runs) > 30 || !p.Status()["stripe"].BreakerOpen {
			r.Fatalf("%d attempts at an app that is down", len(runs))
		}
		r.answers(done)
		if runs := r.after(15 * time.Second); len(runs) != 100 || p.Status()["stripe"].BreakerOpen {
			r.Fatalf("%d runs once it is up", len(runs))
		}
	})
}

func TestBadEventsKeepNoBreakerOpen(t *testing.T) {
	for _, c := range []struct {
		bad    int
		within time.Duration
	}{{1, time.Millisecond}, {6, 20 * time.Millisecond}, {100, 61 * time.Second}} {
		bubble(t, func(r *rig) {
			r.fails("bad", fiveOO)
			p := r.replica()
			p.accept(numbered("bad", c.bad)...)
			r.after(time.Minute)
			p.accept("good")
			if !slices.ContainsFunc(r.after(c.within), func(r run) bool { return r.id == "good" }) {
				r.Errorf("behind %d bad events a good one has not run after %s", c.bad, c.within)
			}
		})
	}
}

func TestAppThatRefusesMostEventsGetsTheOthers(t *testing.T) {
	bubble(t, func(r *rig) {
		r.fails("bad", refused)
		p := r.replica()
		for _, id := range numbered("", 5) {
			p.accept(append(numbered("bad"+id, 19), "good"+id)...)
		}
		r.after(9 * time.Second)
		for _, id := range numbered("good", 5) {
			r.is(id, lock.StateDone)
		}
	})
}

func TestSwitches(t *testing.T) {
	bubble(t, func(r *rig) {
		r.policy.OnUnknown = lock.HoldUnknown
		r.set(inbox.Pause, true)
		r.set(inbox.Drain, true)
		p := r.replica()
		p.accept(numbered("e", 20)...)
		r.sees(time.Minute)
		if !p.Draining("stripe") {
			r.Error("not draining")
		}
		r.answers(fiveOO)
		r.set(inbox.Pause, false)
		held := len(r.after(40 * time.Second))
		r.answers(done)
		r.sees(5 * time.Second)
		r.set(inbox.TryNow, true)
		if runs := r.after(inbox.SwitchDelay + time.Second); held == 0 || held+len(runs) != 20 {
			r.Errorf("%d are held, and %d have run", held, len(runs))
		}
	})
}

func TestPanicEndsNoProcess(t *testing.T) {
	bubble(t, func(r *rig) {
		p := r.idle()
		r.settings.Schedule.MaxTries = 2
		p.SetScopes(map[string]*inbox.Scope{"stripe": {
			Inbox: r.settings, Policy: &lock.Policy{Schedule: &r.settings.Schedule},
			Deliver: func(context.Context, *lock.DueEvent) (engine.Result, error) { panic("a bug") },
		}})
		p.Start()
		p.accept("e")
		r.sees(time.Minute)
		r.is("e", lock.StateDead)
	})
}

func TestEmptyInboxShowsNoOpenBreaker(t *testing.T) {
	bubble(t, func(r *rig) {
		r.answers(unsent)
		p, ids := r.replica(), numbered("e", 5)
		p.accept(ids...)
		r.after(time.Second)
		if !p.Status()["stripe"].BreakerOpen {
			r.Fatal("it is closed")
		}
		for _, id := range ids { // as when another replica is the quicker
			r.must(r.decide(decision.Done, id))
		}
		r.sees(5 * time.Second)
		if p.Status()["stripe"].BreakerOpen {
			r.Error("it is open")
		}
	})
}

func TestHeldEventStaysHeldUnderRetry(t *testing.T) {
	bubble(t, func(r *rig) {
		r.policy.OnUnknown = lock.HoldUnknown
		r.answers(fiveOO)
		before := r.replica()
		before.accept("e")
		r.sees(time.Second, "e")
		before.Stop()
		r.policy.OnUnknown = lock.RetryUnknown
		r.answers(done)
		r.replica().accept("e")
		r.sees(time.Minute)
		r.must(r.decide(decision.Reopen, "e"))
		r.sees(time.Second, "e")
	})
}

func TestSlowStoreIsDeliveredFrom(t *testing.T) {
	for _, latency := range []time.Duration{600 * time.Millisecond, 1100 * time.Millisecond, 1900 * time.Millisecond} {
		bubble(t, func(r *rig) {
			r.idle().accept("a/1", "a/2")
			r.latency, r.policy.Lease = latency, time.Minute
			r.replica()
			r.sees(5*time.Minute, "a/1", "a/2")
		})
	}
}
