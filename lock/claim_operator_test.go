package lock_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/locktest"
)

// say lets an operator decide about an event as it stands.
func (r *rig) say(id string, verb decision.Verb, changes ...func(*decision.Decision)) decision.Result {
	r.t.Helper()
	w := decision.Decision{Verb: verb, Key: item(id).Key, Version: r.record(id).Version, Who: "alice", Why: "looked into the books", Retention: time.Hour}
	for _, change := range changes {
		change(&w)
	}
	return decision.Decide(context.Background(), r.store.Sibling(), []decision.Decision{w})[0]
}

// What an operator decides, and those who claim.
func TestVerbs(t *testing.T) {
	bubble(t, "B72 what was forgotten is fresh, in every process, when the verb returns", testWhatWasForgottenIsFresh)
	bubble(t, "B72 no process remembers longer than the verb takes, however slow its read was", testNoProcessRemembersLongerThanVerbTakes)
	bubble(t, "B72 nor does a batch that is still running", testRunningBatchForgetsWhatWasDone)
	bubble(t, "what it has forgotten so does not run again for the store's being away", testForgottenByBatchStaysProven)
	bubble(t, "what ran and is opened again is announced as a second run", testReopenAnnouncesSecondRun)
	bubble(t, "done as an operator says it is replayed", testDoneAsOperatorSaysItIsReplayed)
	bubble(t, "a cut attempt's holder is fenced, and the app keeps its time", testCutAttemptsHolderIsFenced)

	for _, c := range []struct {
		name  string
		since func(r *rig, b *lock.Gate) // the cut, before the 2xx
		after func(r *rig, b *lock.Gate) // the 2xx
		want  lock.State
		body  string
	}{
		{"settles it, so that nothing runs twice", nil, nil, lock.StateDone, "late"},
		{"counts for nothing where an operator has opened it since", func(r *rig, _ *lock.Gate) {
			r.say("evt_1", decision.Reopen, func(w *decision.Decision) { w.Now = true })
		}, nil, lock.StateReleased, ""},
		{"does not replace what an operator has called done since", func(r *rig, _ *lock.Gate) {
			r.say("evt_1", decision.Done, func(w *decision.Decision) { w.Answer = &lock.Answer{Status: 200, Body: []byte("operator")} })
		}, nil, lock.StateDone, "operator"},
	} {
		bubble(t, "a 2xx of an attempt that was cut "+c.name, func(t *testing.T, r *rig) {
			a, b := r.gate(), r.gate()
			limited := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.AppLimit = time.Minute })
			hung := r.run(a, limited)
			r.say("evt_1", decision.Release)
			if c.since != nil {
				c.since(r, b)
			}
			if got := hung.Settle(done("late")); got != lock.SettleFenced {
				t.Errorf("settle: %d", got)
			}
			time.Sleep(2 * time.Minute)
			rec := r.record("evt_1")
			if rec.State != c.want || a.Pending() != 0 {
				t.Fatalf("comes to rest as %s, %d pending", rec.State, a.Pending())
			}
			if c.want == lock.StateDone {
				if late := rec.Mark&lock.MarkLate != 0; late != (c.body == "late") {
					t.Errorf("marked late: %v", late)
				}
				r.replays(b, "evt_1", c.body)
			}
		})
	}

	bubble(t, "a 2xx of an attempt that was cut waits for the attempt begun since", test2xxOfAttemptThatWasCutWaitsForAttemptBegun)
}

// What an operator decides about a claim that an attempt has lost, whose 2xx comes late.
func TestVerbsAndLate2xx(t *testing.T) {
	for _, c := range []struct {
		name string
		// between is what happens between the first attempt's loss of its claim
		// and its late 2xx.
		between func(r *rig, b *lock.Gate)
		want    lock.State
	}{
		{"reopened", func(r *rig, _ *lock.Gate) { r.say("evt_1", decision.Reopen) }, lock.StateReleased},
		{"reopened, run again and released", func(r *rig, b *lock.Gate) {
			r.say("evt_1", decision.Reopen)
			r.run(b, ask("evt_1")).Settle(released)
		}, lock.StateReleased},
		{"reopened, run again and unknown", func(r *rig, b *lock.Gate) {
			r.say("evt_1", decision.Reopen)
			r.run(b, ask("evt_1")).Settle(broken)
		}, lock.StateUnknown},
		{"forgotten, run again and released", func(r *rig, b *lock.Gate) {
			r.say("evt_1", decision.Reopen)
			r.say("evt_1", decision.Forget)
			r.run(b, ask("evt_1")).Settle(released)
		}, lock.StateReleased},
		{"run again and released, with no word of an operator", func(r *rig, b *lock.Gate) {
			r.run(b, ask("evt_1")).Settle(released)
		}, lock.StateDone},
	} {
		bubble(t, "a late 2xx of what was "+c.name, func(t *testing.T, r *rig) {
			a, b := r.frozen(), r.gate()
			first := r.run(a.gate, ask("evt_1"))
			a.freeze()
			time.Sleep(3 * time.Second)
			hold := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
			r.begin(b, hold, lock.Held) // it lapses
			time.Sleep(grace)
			c.between(r, b)
			a.thaw()
			first.Settle(done("late"))
			time.Sleep(10 * time.Second)
			if rec := r.record("evt_1"); rec.State != c.want {
				t.Errorf("comes to rest as %s", rec.State)
			}
			if a.gate.Pending() != 0 {
				t.Error("still pending")
			}
		})
	}

	bubble(t, "an attempt that began after an operator's word is as good as any", testAttemptAfterDecision)
}

func testWhatWasForgottenIsFresh(t *testing.T, r *rig) {
	a, b := r.gate(), r.gate()
	r.run(a, ask("evt_1")).Settle(done("bug"))
	r.replays(b, "evt_1", "bug")
	r.say("evt_1", decision.Forget)
	next := r.run(b, ask("evt_1"))
	if next.Number() != 2 || next.SecondRun() {
		t.Errorf("attempt %d, second run %v", next.Number(), next.SecondRun())
	}
	next.Settle(done("fixed"))
	time.Sleep(time.Second)
	r.replays(a, "evt_1", "fixed")
}

func testRunningBatchForgetsWhatWasDone(t *testing.T, r *rig) {
	g := r.gate()
	r.run(g, ask("a")).Settle(done("bug"))
	first := r.run(g, ask("a", "b"))
	r.say("a", decision.Reopen)
	time.AfterFunc(time.Second, func() { first.Settle(done("b")) })
	r.run(g, ask("a", "b")).Settle(done("fixed"))
	r.replays(g, "a", "fixed")
	r.replays(g, "b", "b")
}

func testForgottenByBatchStaysProven(t *testing.T, r *rig) {
	var away atomic.Bool
	g := r.gate(locktest.NewFlaky(r.store, func(c locktest.Call) locktest.Fault {
		if away.Load() && c.Batch == nil {
			return locktest.Before
		}
		return locktest.NoFault
	}))
	r.run(g, ask("a")).Settle(done("a"))
	first := r.run(g, ask("a", "b"))
	time.AfterFunc(2*lock.MemoryTTL, func() { away.Store(true); first.Settle(done("b")) })
	if d := r.begin(g, ask("a", "b"), lock.Unavailable); !errors.Is(d.Err, lock.ErrProven) {
		t.Errorf("got %v, on which a route may forward without a claim", d.Err)
	}
}

func testNoProcessRemembersLongerThanVerbTakes(t *testing.T, r *rig) {
	r.run(r.gate(), ask("evt_1")).Settle(done("bug"))
	slow := r.frozen()
	slow.slowReply = 1900 * time.Millisecond
	go r.say("evt_1", decision.Forget, func(*decision.Decision) { time.Sleep(time.Millisecond) })
	r.replays(slow.gate, "evt_1", "bug")
	time.Sleep(200 * time.Millisecond) // the verb has returned
	slow.slowReply = 0
	r.run(slow.gate, ask("evt_1")).Settle(done("fixed"))
}

func testReopenAnnouncesSecondRun(t *testing.T, r *rig) {
	g := r.gate()
	r.run(g, ask("evt_1")).Settle(done("first"))
	r.say("evt_1", decision.Reopen)
	next := r.run(g, ask("evt_1"))
	if !next.SecondRun() || next.Number() != 2 {
		t.Errorf("attempt %d, second run %v", next.Number(), next.SecondRun())
	}
	next.Settle(done("second"))
}

func testDoneAsOperatorSaysItIsReplayed(t *testing.T, r *rig) {
	g := r.gate()
	hold := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	r.run(g, hold).Settle(broken)
	r.say("evt_1", decision.Done, func(w *decision.Decision) { w.Answer = &lock.Answer{Status: 204} })
	if d := r.begin(g, hold, lock.Replay); d.Answer.Status != 204 || len(d.Answer.Body) != 0 {
		t.Errorf("replay of %d %q", d.Answer.Status, d.Answer.Body)
	}
}

func testCutAttemptsHolderIsFenced(t *testing.T, r *rig) {
	g := r.gate()
	limited := func() *lock.Request {
		return with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.AppLimit = time.Minute })
	}
	hung := r.run(g, limited())
	r.say("evt_1", decision.Release)
	if rec := r.record("evt_1"); rec.State != lock.StateUnknown || rec.RunsUntil < 50*time.Second || rec.Mark&lock.MarkDoubt == 0 {
		t.Errorf("%s, runs for %v", rec.State, rec.RunsUntil)
	}
	time.Sleep(5 * time.Second)
	if got := hung.Settle(released); got != lock.SettleFenced {
		t.Errorf("settle: %d", got)
	}
	r.begin(r.gate(), limited(), lock.Settling)
}

func test2xxOfAttemptThatWasCutWaitsForAttemptBegun(t *testing.T, r *rig) {
	for id, ends := range map[string]struct {
		second lock.Ending
		replay string
	}{
		"evt_1": {done("second"), "second"},
		"evt_2": {released, "late"},
		"evt_3": {broken, "late"},
	} {
		a, b := r.gate(), r.gate()
		hung := r.run(a, ask(id))
		r.say(id, decision.Release)
		second := r.run(b, ask(id))
		if !second.SecondRun() {
			t.Errorf("%s: not announced", id)
		}
		hung.Settle(done("late"))
		if rec := r.record(id); rec.State != lock.StateRunning || rec.Attempt != 2 {
			t.Errorf("%s: %s under an attempt that runs", id, rec.State)
		}
		second.Settle(ends.second)
		time.Sleep(10 * time.Second)
		r.replays(r.gate(), id, ends.replay)
	}
}

func testAttemptAfterDecision(t *testing.T, r *rig) {
	a, b := r.frozen(), r.gate()
	r.run(b, ask("evt_1")).Settle(broken)
	r.say("evt_1", decision.Reopen)
	second := r.run(a.gate, ask("evt_1"))
	a.freeze()
	time.Sleep(3 * time.Second)
	r.run(b, ask("evt_1")).Settle(broken)
	a.thaw()
	second.Settle(done("late"))
	time.Sleep(5 * time.Second)
	r.replays(b, "evt_1", "late")
}
