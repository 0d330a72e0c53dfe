package lock_test

import (
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/transport/agentproto"
)

var waitingOutcome = lock.Outcome{State: lock.StateReleased, Cause: lock.CauseWaiting}

// holding returns a delivery whose events are held after an unknown outcome, and always store
// their request.
func holding(ids ...string) *lock.Request {
	return with(request(ids...), func(req *lock.Request, p *lock.Policy) {
		req.Request = func() []byte { return []byte("request") }
		p.OnUnknown = lock.HoldUnknown
		p.AppLimit = time.Minute
		p.KeepRequest = true
		p.KeepDone = func(request []byte) []byte { return request }
	})
}

// retryOf returns a copy of req that is an operator's forced retry of the given events.
func (f *fixture) retryOf(req *lock.Request, ids ...string) *lock.Request {
	f.T.Helper()
	retry := *req
	retry.Reopenings = lock.Reopenings{}
	for _, id := range ids {
		seen := f.Record(id)
		d := decision.Decision{Verb: decision.Resend, Key: seen.Key, Version: seen.Version, Who: "alice", Why: "no charge", Force: true}
		checked := d.Preview(&seen)
		if checked.Err != nil {
			f.T.Fatal(checked.Err)
		}
		retry.Reopenings[seen.Key] = lock.Change{Expect: seen.Version, Next: checked.Record}
	}
	return &retry
}

func TestRetryWithoutEffectRestoresTheClaim(t *testing.T) {
	firsts := map[lock.Verdict]lock.Outcome{lock.Held: serverError, lock.Replay: done("first")}
	retries := map[string]lock.Outcome{
		"unsent":      unsentOutcome,
		"locked out":  waitingOutcome,
		"refused":     released,
		"rolled back": {State: lock.StateReleased, Cause: lock.CauseRolledBack},
		"crashed":     {State: lock.StateReleased, Cause: lock.CauseCrashed},
	}
	for want, first := range firsts {
		for name, retry := range retries {
			runInFakeTime(t, first.State.String()+"/"+name, func(t *testing.T, f *fixture) {
				g := f.Gate()
				f.Run(g, holding("e")).Settle(first)
				f.Run(g, f.retryOf(holding("e"), "e")).Settle(retry)
				f.Begin(f.Gate(), holding("e"), want)
			})
		}
	}
}

func TestRetryOfDoneEventWithUnknownOutcomeIsHeld(t *testing.T) {
	runInFakeTime(t, "500", func(t *testing.T, f *fixture) {
		g := f.Gate()
		f.Run(g, holding("e")).Settle(done("first"))
		f.Run(g, f.retryOf(holding("e"), "e")).Settle(serverError)
		f.Begin(f.Gate(), holding("e"), lock.Held)
	})
}

func TestRolledBackRetryOfDoneEventKeepsItsMarker(t *testing.T) {
	runInFakeTime(t, "agent", func(t *testing.T, f *fixture) {
		g, req := f.Gate(), holding("e")
		req.Policy.Agent = true
		settleWithReport(f.Run(g, req), agentproto.Outcome{Result: agentproto.Committed})
		for range 2 {
			settleWithReport(f.runGeneration(g, f.retryOf(req, "e"), 1), agentproto.Outcome{Result: agentproto.RolledBack})
			if got := f.WantState("e", lock.StateDone).Generation; got != 0 {
				t.Errorf("Generation = %d, want 0", got)
			}
		}
	})
}

func TestForcedRetryWithoutEffectKeepsTheWaitForTheApp(t *testing.T) {
	for name, outcome := range map[string]lock.Outcome{"unsent": unsentOutcome, "refused": released} {
		runInFakeTime(t, name, func(t *testing.T, f *fixture) {
			g, req := f.Gate(), holding("e")
			req.Policy.OnUnknown = lock.RetryUnknown
			f.Run(g, req).Settle(broken)

			time.Sleep(10 * time.Second)
			a := f.Begin(g, f.retryOf(req, "e"), lock.Run).Attempt
			time.Sleep(10 * time.Second)
			a.Settle(outcome)
			if got, want := f.Record("e").MayRunFor, 40*time.Second; got != want {
				t.Errorf("MayRunFor = %v, want %v", got, want)
			}
		})
	}
}

func TestLateSuccessCountsAfterAnUnsentRetry(t *testing.T) {
	runInFakeTime(t, "cut off", func(t *testing.T, f *fixture) {
		first := f.expiredAttempt()
		f.Run(f.Gate(), f.retryOf(holding("e"), "e")).Settle(unsentOutcome)
		first.Settle(done("late"))
		f.Replays(f.Gate(), "e", "late")
	})
}

// Otherwise the earlier attempt would put its number back, and the app would see a number twice.
func TestRefusedRetryFencesTheEarlierAttempt(t *testing.T) {
	runInFakeTime(t, "cut off", func(t *testing.T, f *fixture) {
		first := f.expiredAttempt()
		f.Run(f.Gate(), f.retryOf(holding("e"), "e")).Settle(released)
		first.Settle(serverError)
		if got := f.Record("e").Attempt; got != 2 {
			t.Errorf("Attempt = %d, want 2", got)
		}
	})
}

// expiredAttempt returns an attempt at the event "e" that has stopped renewing its lease. The event
// is held.
func (f *fixture) expiredAttempt() *lock.Attempt {
	f.T.Helper()
	a := f.Run(f.Gate(), holding("e"))
	a.StopRenewing()
	time.Sleep(2 * time.Minute)
	f.Begin(f.Gate(), holding("e"), lock.Held)
	return a
}

func TestCrashWhileARetryWaitsForALock(t *testing.T) {
	for _, c := range []struct {
		first lock.Outcome
		want  lock.Verdict
	}{
		{serverError, lock.Held},
		{done("first"), lock.Held},
		{released, lock.Run}, // no attempt has done any work
	} {
		runInFakeTime(t, c.first.State.String(), func(t *testing.T, f *fixture) {
			g := f.Gate()
			f.Run(g, holding("e")).Settle(c.first)
			a := f.Begin(g, f.retryOf(holding("e"), "e"), lock.Run).Attempt
			if err := a.Pause(); err != nil {
				t.Fatal(err)
			}
			a.Suspend()
			time.Sleep(10 * time.Minute)
			f.Begin(f.Gate(), holding("e"), c.want)
		})
	}
}

func TestRetryIsRestoredAfterAStoreOutage(t *testing.T) {
	for want, first := range map[lock.Verdict]lock.Outcome{lock.Held: serverError, lock.Replay: done("first")} {
		runInFakeTime(t, first.State.String()+"/the begin gets no reply", func(t *testing.T, f *fixture) {
			f.Run(f.Gate(), holding("e")).Settle(first)
			p := f.Freezable()
			p.Store.Set(func(int, []lock.Change) (applied, replied bool) { return true, false })
			f.Begin(p.Gate, f.retryOf(holding("e"), "e"), lock.Unavailable)
			p.Store.ComeUp()
			time.Sleep(time.Minute)
			f.Begin(f.Gate(), holding("e"), want)
		})
		runInFakeTime(t, first.State.String()+"/the lease expires", func(t *testing.T, f *fixture) {
			f.Run(f.Gate(), holding("e")).Settle(first)
			p := f.Freezable()
			a := f.Run(p.Gate, f.retryOf(holding("e"), "e"))
			p.Store.GoDown()
			a.Settle(unsentOutcome)
			time.Sleep(time.Minute)
			f.Begin(f.Gate(), holding("e"), lock.Held)
			p.Store.ComeUp()
			time.Sleep(time.Minute)
			f.Begin(f.Gate(), holding("e"), want)
		})
	}
}

// Some routes forward a delivery without a claim if its verdict is Unavailable.
func TestDuplicateWaitsForARetryWhileTheStoreIsDown(t *testing.T) {
	runInFakeTime(t, "same process", func(t *testing.T, f *fixture) {
		p := f.Freezable()
		f.Run(p.Gate, holding("e")).Settle(serverError)
		a := f.Run(p.Gate, f.retryOf(holding("e"), "e"))
		p.Store.GoDown()
		f.Begin(p.Gate, holding("e"), lock.Busy)

		p.Store.ComeUp()
		time.AfterFunc(time.Second, func() { a.Settle(done("fixed")) })
		f.Replays(p.Gate, "e", "fixed")
		if n := p.Gate.Lines(); n != 0 {
			t.Errorf("%d lines are open, want none", n)
		}
	})
}

func TestRetryKeepsItsLineWhenAnOlderOneEnds(t *testing.T) {
	runInFakeTime(t, "forced", func(t *testing.T, f *fixture) {
		p, req := f.Freezable(), holding("e")
		req.Policy.OnUnknown = lock.RetryUnknown
		req.Policy.AppLimit = 4 * time.Second
		f.Run(p.Gate, req).Settle(broken)
		ended := make(chan lock.Decision)
		go func() { ended <- p.Gate.Begin(t.Context(), req) }()

		f.Run(p.Gate, f.retryOf(req, "e"))
		<-ended
		p.Store.GoDown()
		f.Begin(p.Gate, req, lock.Busy)
	})
}

func TestRetryOfABatchChangesAllEventsOrNone(t *testing.T) {
	for _, odd := range []string{"a", "b"} { // either may be claimed first
		other := map[string]string{"a": "b", "b": "a"}[odd]
		runInFakeTime(t, odd+" is not reopened", func(t *testing.T, f *fixture) {
			g := f.Gate()
			f.Run(g, holding("a", "b")).Settle(serverError)
			f.Begin(g, f.retryOf(holding("a", "b"), other), lock.Held)
			f.Begin(g, holding(other), lock.Held)
		})
		runInFakeTime(t, odd+" has changed", func(t *testing.T, f *fixture) {
			g := f.Gate()
			f.Run(g, holding(odd)).Settle(released)
			f.Run(g, holding(other)).Settle(serverError)
			retry := f.retryOf(holding("a", "b"), "a", "b")
			f.Run(g, holding(odd)).Settle(released)
			f.Begin(g, retry, lock.Busy)
			f.Begin(g, holding(other), lock.Held)
		})
	}
}

func TestRefusedRetryOfABatchRestoresEachEvent(t *testing.T) {
	runInFakeTime(t, "mixed", func(t *testing.T, f *fixture) {
		g := f.Gate()
		f.Run(g, holding("held")).Settle(serverError)
		f.Run(g, holding("done")).Settle(done("first"))
		f.Run(g, holding("e")).Settle(done("first"))
		f.operatorDecides(decision.Decision{Verb: decision.Forget})

		f.Run(g, f.retryOf(holding("held", "done", "e", "new"), "held", "done")).Settle(released)
		f.WantState("held", lock.StateUnknown)
		f.Replays(f.Gate(), "done", "first")
		f.WantState("e", lock.StateTombstone)
		f.WantState("new", lock.StateReleased)
	})
}

func TestRetryIsNotCountedAsADelivery(t *testing.T) {
	runInFakeTime(t, "while it runs", func(t *testing.T, f *fixture) {
		g := f.Gate()
		f.Run(g, holding("e")).Settle(serverError)
		retry := f.Run(g, f.retryOf(holding("e"), "e"))
		if r := f.Record("e"); r.Attempt != 2 || r.Deliveries != 1 {
			t.Errorf("got attempt %d and %d deliveries, want 2 and 1", r.Attempt, r.Deliveries)
		}
		retry.Settle(done("second"))
	})
}
