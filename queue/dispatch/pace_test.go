package dispatch_test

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
	"oncegate/lock/inbox"
	"oncegate/queue/dispatch"
)

func numbered(prefix string, n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("%s%04d", prefix, i))
	}
	return ids
}

func TestScheduleEndsInDead(t *testing.T) {
	for _, end := range []lock.Outcome{rejected, serverError} {
		bubble(t, func(r *fixture) {
			r.settings.Schedule = inbox.Retries{Backoff: []time.Duration{10 * time.Second, 30 * time.Second}, MaxAge: time.Minute}
			r.respondWith(end)
			p := r.replica()
			p.accept("e")
			runs := r.expectRuns(3*time.Minute, "e", "e", "e", "e")
			for i, want := range []time.Duration{10 * time.Second, 30 * time.Second, 30 * time.Second} {
				if got := runs[i+1].at - runs[i].at; got < want || got > want*11/10+time.Second {
					r.Errorf("pause %d was %s", i, got)
				}
			}
			p.accept("e")
			r.expectState("e", lock.StateDead)
			for _, verb := range []decision.Verb{decision.Forget, decision.Erase} {
				if err := r.decide(verb, "e"); !errors.Is(err, decision.ErrRejected) {
					r.Errorf("%s: error = %v, want ErrRejected", verb, err)
				}
			}
			r.must(r.decide(decision.Reopen, "e"))
			r.expectRuns(15*time.Second, "e", "e")
			r.respondWith(done)
			r.must(r.decide(decision.Due, "e"))
			r.expectRuns(time.Second, "e")
			r.expectState("e", lock.StateDone)
		})
	}
}

func TestOutcomeDeterminesNextTry(t *testing.T) {
	later, never := rejected, rejected
	later.RetryAfter, never.GiveUp = 50*time.Second, true
	for name, c := range map[string]struct {
		end  lock.Outcome
		runs int
	}{"Retry-After": {later, 2}, "give_up_on": {never, 1}, "the app may be running": {timedOut, 3}, "tries": {rejected, 4}, "unsent": {unsent, 6}} {
		bubble(t, func(r *fixture) {
			r.settings.Schedule.MaxTries = 4
			r.respondWith(c.end)
			r.replica().accept("e")
			if runs := r.after(59 * time.Second); len(runs) != c.runs {
				r.Errorf("%s: got the runs %v, want %d", name, runs, c.runs)
			}
		})
	}
}

func TestUnknownFollowsThePolicy(t *testing.T) {
	for _, c := range []struct {
		policy lock.UnknownPolicy
		runs   int
		state  lock.State
	}{
		{lock.RetryUnknown, 2, lock.StateDead},
		{lock.HoldUnknown, 1, lock.StateUnknown},
	} {
		bubble(t, func(r *fixture) {
			r.policy.OnUnknown, r.settings.Schedule.MaxTries = c.policy, 2
			r.respondWith(serverError)
			r.replica().accept("e")
			if runs := r.after(time.Minute); len(runs) != c.runs {
				r.Errorf("%+v: got the runs %v, want %d", c, runs, c.runs)
			}
			got := r.record("e")
			if got.State != c.state {
				r.Errorf("%+v: state = %v, want %v", c, got.State, c.state)
			}
			if got.Scheduled() {
				r.Errorf("%+v: the event is due in %s, want it unscheduled", c, got.Schedule.Due)
			}
		})
	}
}

func TestConcurrencyAndRate(t *testing.T) {
	for _, c := range []struct {
		interval, app time.Duration
		runs          int
	}{{0, time.Minute, 4}, {time.Second, 0, 10}, {0, 0, 600}} {
		bubble(t, func(r *fixture) {
			r.settings.Interval = c.interval
			r.setApp(func(string) lock.Outcome { time.Sleep(c.app); return done })
			r.idle().accept(numbered("e", c.runs+5)[:min(c.runs+5, 600)]...)
			r.replica()
			if runs := r.after(9500 * time.Millisecond); len(runs) != c.runs {
				r.Errorf("%+v: %d runs", c, len(runs))
			}
		})
	}
}

func TestReplicasShareABacklog(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.idle().accept(numbered("e", 600)...)
		for range 3 {
			r.replica()
		}
		if runs := r.after(5 * time.Second); len(runs) != 600 || runs[599].at > 1200*time.Millisecond { // a single replica needs 1.5 s
			r.Errorf("%d runs, the last at %s", len(runs), runs[len(runs)-1].at)
		}
	})
}

func TestBreaker(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.respondWith(unsent)
		p := r.replica()
		p.accept(numbered("e", 100)...)
		if runs := r.after(time.Minute); len(runs) > 30 || !p.Status()["stripe"].BreakerOpen {
			r.Fatalf("%d attempts at an app that is down", len(runs))
		}
		r.respondWith(done)
		if runs := r.after(15 * time.Second); len(runs) != 100 || p.Status()["stripe"].BreakerOpen {
			r.Fatalf("got %d runs after the app recovered, want 100 and a closed breaker", len(runs))
		}
	})
}

func TestBadEventsDoNotKeepBreakerOpen(t *testing.T) {
	for _, c := range []struct {
		bad    int
		within time.Duration
	}{{1, time.Millisecond}, {6, 20 * time.Millisecond}, {100, 61 * time.Second}} {
		bubble(t, func(r *fixture) {
			r.fails("bad", serverError)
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

func TestGoodEventsRunWhenMostAreRejected(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.fails("bad", rejected)
		p := r.replica()
		for _, id := range numbered("", 5) {
			p.accept(append(numbered("bad"+id, 19), "good"+id)...)
		}
		r.after(9 * time.Second)
		for _, id := range numbered("good", 5) {
			r.expectState(id, lock.StateDone)
		}
	})
}

func TestSwitches(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.policy.OnUnknown = lock.HoldUnknown
		r.set(dispatch.Pause, true)
		r.set(dispatch.Drain, true)
		p := r.replica()
		p.accept(numbered("e", 20)...)
		r.expectRuns(time.Minute)
		if !p.Draining("stripe") {
			r.Error("not draining")
		}
		r.respondWith(serverError)
		r.set(dispatch.Pause, false)
		held := len(r.after(40 * time.Second))
		r.respondWith(done)
		if runs := r.after(time.Minute); held == 0 || held+len(runs) != 20 {
			r.Errorf("%d are held, and %d have run", held, len(runs))
		}
	})
}

func TestPanicInDeliveryIsRecovered(t *testing.T) {
	bubble(t, func(r *fixture) {
		p := r.idle()
		r.settings.Schedule.MaxTries = 2
		p.SetScopes(map[string]*dispatch.Scope{"stripe": {
			Inbox: r.settings, On: true, Policy: inbox.NewPolicy(&lock.Policy{}, r.settings.Schedule),
			Deliver: func(context.Context, *inbox.DueEvent) (engine.Result, error) { panic("a bug") },
		}})
		p.Start()
		p.accept("e")
		r.expectRuns(time.Minute)
		r.expectState("e", lock.StateDead)
	})
}

func TestEmptyInboxShowsNoOpenBreaker(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.respondWith(unsent)
		p, ids := r.replica(), numbered("e", 5)
		p.accept(ids...)
		r.after(time.Second)
		if !p.Status()["stripe"].BreakerOpen {
			r.Fatal("the breaker is closed, want open")
		}
		for _, id := range ids { // simulate another replica finishing the events
			r.must(r.decide(decision.Done, id))
		}
		r.expectRuns(5 * time.Second)
		if p.Status()["stripe"].BreakerOpen {
			r.Error("the breaker is reported as open, although the inbox is empty")
		}
	})
}

func TestHeldEventStaysHeldUnderRetry(t *testing.T) {
	bubble(t, func(r *fixture) {
		r.policy.OnUnknown = lock.HoldUnknown
		r.respondWith(serverError)
		before := r.replica()
		before.accept("e")
		r.expectRuns(time.Second, "e")
		before.Stop()
		r.policy.OnUnknown = lock.RetryUnknown
		r.respondWith(done)
		r.replica().accept("e")
		r.expectRuns(time.Minute)
		r.must(r.decide(decision.Reopen, "e"))
		r.expectRuns(time.Second, "e")
	})
}

func TestDeliveryWithSlowStore(t *testing.T) {
	for _, latency := range []time.Duration{600 * time.Millisecond, 1100 * time.Millisecond, 1900 * time.Millisecond} {
		bubble(t, func(r *fixture) {
			r.idle().accept("a/1", "a/2")
			r.latency, r.policy.Lease = latency, time.Minute
			r.replica()
			r.expectRuns(5*time.Minute, "a/1", "a/2")
		})
	}
}
