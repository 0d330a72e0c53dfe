package lock_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storetest"
)

func TestGate(t *testing.T) {
	runInFakeTime(t, "an event runs once and is then replayed by every process", testFreshThenReplayInEveryProcess)
	runInFakeTime(t, "duplicates of two processes wait for one attempt", testDuplicatesOfTwoProcessesWaitForOneAttempt)
	runInFakeTime(t, "a duplicate gets Busy when its wait ends", testBusyAfterWait)
	runInFakeTime(t, "a lease is renewed while the app works", testLeaseIsRenewedWhileAppWorks)
	runInFakeTime(t, "a released event runs again immediately", testReleasedEventRunsAgain)
	runInFakeTime(t, "after a 500 the next attempt starts immediately as a second run", testRetryAfter500)
	runInFakeTime(t, "no attempt starts while the app may still be working", testRetryWaitsForAppLimit)
	runInFakeTime(t, "hold waits for an operator", testHoldWaitsForOperator)
	runInFakeTime(t, "an event is held after too many attempts without a response", testHeldAfterTooManyAttempts)
	runInFakeTime(t, "a sender's disconnect does not cancel the attempt", testSenderDisconnect)
	runInFakeTime(t, "another payload under the same key", testAnotherPayloadUnderSameKey)
	runInFakeTime(t, "a different payload may replace that of an unfinished event", testAnotherPayloadOfEventThatIsNotDone)
	runInFakeTime(t, "payloads in a batch are compared per event", testBatchMismatch)
	runInFakeTime(t, "waiting duplicates get the response while the Gate closes", testWaitersGetResponseDuringClose)
	runInFakeTime(t, "a closing Gate starts no attempt for waiting duplicates", testClosingGateStartsNoAttempt)
	runInFakeTime(t, "a closed Gate still recognizes done and unknown events", testClosedGateKnowsWhatHasRun)
	runInFakeTime(t, "a running event is still recognized after the store fails", testRunningIsKnownWithoutTheStore)
	runInFakeTime(t, "Close cancels attempts and releases waiters at its deadline", testCloseDeadline)
}

func testFreshThenReplayInEveryProcess(t *testing.T, f *fixture) {
	a, b := f.Gate(), f.Gate()
	if got := f.Run(a, request("evt_1")).Settle(done("hello")); got != lock.SettleSaved {
		t.Fatalf("Settle = %d, want SettleSaved", got)
	}
	f.Replays(a, "evt_1", "hello")
	f.Replays(b, "evt_1", "hello")
	time.Sleep(time.Hour)
	if d := f.Begin(b, request("evt_1"), lock.Run); d.Attempt.Number() != 1 {
		t.Fatal("the event was not treated as new after its retention")
	} else {
		d.Attempt.Settle(released)
	}
}

func testDuplicatesOfTwoProcessesWaitForOneAttempt(t *testing.T, f *fixture) {
	a, b := f.Gate(), f.Gate()
	attempt := f.Run(a, request("evt_1"))
	start := time.Now()
	var waiters sync.WaitGroup
	for i := range 20 {
		g := []*lock.Gate{a, b}[i%2]
		waiters.Go(func() {
			d := g.Begin(context.Background(), request("evt_1"))
			if d.Verdict != lock.Replay {
				t.Errorf("verdict = %v, want Replay", d.Verdict)
				return
			}
			if !d.Waited {
				t.Error("Waited = false, want true")
			}
			if got := string(d.Response.Body); got != "shared" {
				t.Errorf("replayed body = %q, want %q", got, "shared")
			}
			if late := time.Since(start) - 1500*time.Millisecond; late > 300*time.Millisecond {
				t.Errorf("the duplicate returned %v after the attempt, want at most 300ms", late)
			}
		})
	}
	time.Sleep(1500 * time.Millisecond)
	attempt.Settle(done("shared"))
	waiters.Wait()
}

func testBusyAfterWait(t *testing.T, f *fixture) {
	a, b := f.Gate(), f.Gate()
	attempt := f.Run(a, request("evt_1"))
	for _, g := range []*lock.Gate{a, b} {
		start := time.Now()
		d := f.Begin(g, request("evt_1"), lock.Busy)
		if took := time.Since(start); took < 4500*time.Millisecond || took > 5500*time.Millisecond {
			t.Errorf("busy after %v", took)
		}
		if d.RetryAfter <= 0 {
			t.Error("no retry-after")
		}
	}
	attempt.Settle(done("late"))
	f.Replays(b, "evt_1", "late")
}

func testLeaseIsRenewedWhileAppWorks(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	a, b := f.Gate(faulty), f.Gate()
	attempt := f.Run(a, request("evt_1"))
	for range 3 {
		time.Sleep(3 * time.Second)
		short := with(request("evt_1"), func(req *lock.Request, _ *lock.Policy) { req.Wait = time.Second })
		f.Begin(b, short, lock.Busy)
	}
	if writes, _ := faulty.Calls(); writes < 1+9 {
		t.Errorf("%d renewals", writes-1)
	}
	attempt.Settle(done("long"))
	f.Replays(b, "evt_1", "long")
}

func testReleasedEventRunsAgain(t *testing.T, f *fixture) {
	a, b := f.Gate(), f.Gate()
	f.Run(a, request("evt_1")).Settle(released)
	second := f.Run(b, request("evt_1"))
	if second.Number() != 2 || second.SecondRun() {
		t.Errorf("attempt %d, second run %v", second.Number(), second.SecondRun())
	}
	second.Settle(done("ok"))
}

func testRetryAfter500(t *testing.T, f *fixture) {
	g := f.Gate()
	limited := func() *lock.Request {
		return with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.AppLimit = time.Minute })
	}
	f.Run(g, limited()).Settle(serverError)
	third := f.Run(g, limited())
	if !third.SecondRun() || f.Count(lock.EventSecondRun) != 1 {
		t.Error("not reported as a possible second run")
	}
	third.Settle(released)
	fourth := f.Run(g, limited())
	if !fourth.SecondRun() {
		t.Error("a released attempt cleared FlagMayHaveRun")
	}
	fourth.Settle(done(""))
}

func testRetryWaitsForAppLimit(t *testing.T, f *fixture) {
	a, b := f.Gate(), f.Gate()
	limited := func() *lock.Request {
		return with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.AppLimit = 10 * time.Second })
	}
	attempt := f.Run(a, limited())
	time.Sleep(3 * time.Second)
	attempt.Settle(broken)
	d := f.Begin(b, limited(), lock.Settling)
	if d.RetryAfter < 6*time.Second || d.RetryAfter > 7*time.Second {
		t.Errorf("retry after %v", d.RetryAfter)
	}
	time.Sleep(2500 * time.Millisecond)
	start := time.Now()
	second := f.Run(b, limited())
	if took := time.Since(start); took < 4*time.Second {
		t.Errorf("ran again %v early", 4500*time.Millisecond-took)
	}
	second.Settle(done(""))
}

func testHoldWaitsForOperator(t *testing.T, f *fixture) {
	g := f.Gate()
	hold := func() *lock.Request {
		return with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	}
	f.Run(g, hold()).Settle(broken)
	for range 3 {
		f.Begin(g, hold(), lock.Held)
		time.Sleep(time.Hour)
	}
}

func testHeldAfterTooManyAttempts(t *testing.T, f *fixture) {
	g := f.Gate()
	two := func() *lock.Request {
		return with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.Attempts = 2 })
	}
	f.Run(g, two()).Settle(broken)
	f.Run(g, two()).Settle(serverError)
	f.Run(g, two()).Settle(broken) // not counted, because no other event succeeds
	f.Run(g, two()).Settle(serverError)
	f.Begin(g, two(), lock.Held)
}

func testSenderDisconnect(t *testing.T, f *fixture) {
	g := f.Gate()
	ctx, hangUp := context.WithCancel(context.Background())
	d := g.Begin(ctx, request("evt_1"))
	hangUp()
	if d.Attempt.Context().Err() != nil {
		t.Fatal("the attempt was cancelled")
	}
	left := g.Begin(ctx, request("evt_1"))
	if left.Verdict != lock.Busy {
		t.Errorf("verdict for a disconnected duplicate = %d, want Busy", left.Verdict)
	}
	if err := d.Attempt.Start(); err != nil {
		t.Fatal(err)
	}
	d.Attempt.Settle(done("kept"))
	f.Replays(g, "evt_1", "kept")
}

func testAnotherPayloadUnderSameKey(t *testing.T, f *fixture) {
	other := func(reject bool) *lock.Request {
		return with(request("evt_1"), func(req *lock.Request, p *lock.Policy) {
			req.Payload = lock.KeyOf("", "", "Y").Digest
			p.RejectMismatch, p.RejectUnfinishedMismatch = reject, reject
		})
	}
	a, b := f.Gate(), f.Gate()
	attempt := f.Run(a, request("evt_1"))
	f.Begin(a, other(true), lock.Mismatch)
	f.Begin(b, other(true), lock.Mismatch)
	attempt.Settle(serverError)
	f.Begin(b, other(true), lock.Mismatch)
	f.Run(b, request("evt_1")).Settle(done("X"))
	f.Begin(a, other(true), lock.Mismatch)
	f.Begin(b, other(true), lock.Mismatch)
	if d := f.Begin(b, other(false), lock.Replay); !d.Differs || string(d.Response.Body) != "X" {
		t.Error("want the original response with Differs set")
	}
}

func testAnotherPayloadOfEventThatIsNotDone(t *testing.T, f *fixture) {
	other := func() *lock.Request {
		return with(request("evt_1"), func(req *lock.Request, p *lock.Policy) {
			req.Payload = lock.KeyOf("", "", "Y").Digest
			p.RejectMismatch = true
		})
	}
	a, b := f.Gate(), f.Gate()
	attempt := f.Run(a, request("evt_1"))
	f.Begin(a, other(), lock.Busy)
	f.Begin(b, other(), lock.Busy)
	attempt.Settle(serverError)
	f.Run(b, other()).Settle(done("Y"))
	f.Begin(a, request("evt_1"), lock.Replay)
	f.Begin(a, other(), lock.Replay)
	rejected := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.RejectMismatch = true })
	f.Begin(a, rejected, lock.Mismatch)
	f.Begin(b, rejected, lock.Mismatch)
}

func testBatchMismatch(t *testing.T, f *fixture) {
	batch := func(payload byte, ids ...string) *lock.Request {
		return with(request(ids...), func(req *lock.Request, _ *lock.Policy) {
			req.Payload = lock.Digest{byte(len(ids)), payload}
			for i := range req.Items {
				req.Items[i].Payload = lock.Digest{payload}
			}
		})
	}
	a, b := f.Gate(), f.Gate()
	f.Run(a, batch(1, "evt_1", "evt_2")).Settle(done("X"))
	for _, g := range []*lock.Gate{a, b} {
		for _, c := range []struct {
			req     *lock.Request
			differs bool
		}{
			{batch(1, "evt_2", "evt_1"), false}, {batch(1, "evt_2"), false}, {batch(2, "evt_2"), true}, {batch(2, "evt_1", "evt_2"), true},
			{request("evt_1", "evt_2"), false},
		} {
			if d := f.Begin(g, c.req, lock.Replay); d.Differs != c.differs {
				t.Errorf("differs: %t, want %t", d.Differs, c.differs)
			}
		}
	}
	d := f.Begin(a, batch(2, "evt_2", "evt_3"), lock.Run)
	if !d.Differs {
		t.Error("Differs is false although the batch's done event has a different payload")
	}
	d.Attempt.Settle(done("Z"))
}

func testWaitersGetResponseDuringClose(t *testing.T, f *fixture) {
	here, there := f.Gate(), f.Gate()
	f.Run(there, request("evt_0")).Settle(done("W"))
	attempts := []*lock.Attempt{f.Run(here, request("evt_1")), f.Run(there, request("evt_2"))}
	verdicts := make(chan lock.Decision)
	for i := range attempts {
		go func() { verdicts <- here.Begin(context.Background(), request(fmt.Sprintf("evt_%d", i+1))) }()
	}
	synctest.Wait()
	closed := make(chan error)
	go func() { closed <- here.Close(t.Context()) }()
	time.Sleep(time.Second)
	if d := here.Begin(context.Background(), request("evt_3")); d.Verdict != lock.Closing {
		t.Errorf("verdict for a new event = %d, want Closing", d.Verdict)
	}
	for i := range attempts {
		if d := here.Begin(context.Background(), request(fmt.Sprintf("evt_%d", i+1))); d.Verdict != lock.Busy {
			t.Errorf("verdict for a running event = %d, want Busy", d.Verdict)
		}
	}
	if d := here.Begin(context.Background(), request("evt_0")); d.Verdict != lock.Replay || string(d.Response.Body) != "W" {
		t.Errorf("verdict for a done event = %d, want Replay", d.Verdict)
	}
	for _, a := range attempts {
		a.Settle(done("X"))
		if d := <-verdicts; d.Verdict != lock.Replay || !d.Waited {
			t.Errorf("verdict for the waiter = %d, want Replay after waiting", d.Verdict)
		}
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

func testClosingGateStartsNoAttempt(t *testing.T, f *fixture) {
	here, there := f.Gate(), f.Gate()
	attempt := f.Run(there, request("evt_1"))
	verdict := make(chan lock.Decision)
	for range 3 {
		go func() { verdict <- here.Begin(context.Background(), request("evt_1")) }()
	}
	synctest.Wait()
	closed := make(chan error)
	go func() { closed <- here.Close(t.Context()) }()
	synctest.Wait()
	attempt.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseResponded})
	got := map[lock.Verdict]int{}
	for range 3 {
		got[(<-verdict).Verdict]++
	}
	// Only one of the three duplicates may get the verdict Closing, because a route may
	// forward such a delivery without a claim.
	if got[lock.Closing] != 1 || got[lock.Busy] != 2 {
		t.Errorf("verdicts = %v, want one Closing and two Busy", got)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

// A route may forward a delivery without a claim if it gets Closing with no Record, so only
// events that are safe to run may get that.
func testClosedGateKnowsWhatHasRun(t *testing.T, f *fixture) {
	here, there := f.Gate(), f.Gate()
	f.Run(there, request("done")).Settle(done("X"))
	f.Run(there, request("runs"))
	f.Run(there, limited("held", lock.HoldUnknown)).Settle(serverError)
	f.Run(there, limited("may run", lock.RetryUnknown)).Settle(broken)
	f.Run(there, request("declined")).Settle(released)
	f.Run(there, request("failed, then declined")).Settle(serverError)
	f.Run(there, request("failed, then declined")).Settle(released)
	last := f.Run(here, request("last"))
	knows := func() {
		for id, heldBack := range map[string]bool{"new": false, "declined": false, "failed, then declined": true} {
			if d := f.Begin(here, request(id), lock.Closing); d.Record.Exists() != heldBack {
				t.Errorf("%s: held back: %t", id, !heldBack)
			}
		}
		f.Begin(here, request("runs"), lock.Busy)
		f.Begin(here, request("new", "runs", "newer"), lock.Busy)
		f.Begin(here, limited("held", lock.HoldUnknown), lock.Held)
		f.Begin(here, limited("may run", lock.RetryUnknown), lock.Settling)
	}
	closed := make(chan error, 1)
	go func() { closed <- here.Close(t.Context()) }()
	synctest.Wait()
	knows()
	last.Settle(done(""))
	if err := <-closed; err != nil {
		t.Error(err)
	}
	knows()
	f.Replays(here, "done", "X")
}

func testRunningIsKnownWithoutTheStore(t *testing.T, f *fixture) {
	here, down := f.switched(storetest.Before)
	down.Store(false)
	f.Run(f.Gate(), request("there"))
	own := f.Run(here, request("here"))
	waiter := make(chan lock.Decision)
	go func() { waiter <- here.Begin(context.Background(), request("there")) }()
	synctest.Wait()
	down.Store(true)
	if d := <-waiter; d.Verdict != lock.Unavailable || d.Record.State != lock.StateRunning {
		t.Errorf("the waiter got verdict %d and state %s, want Unavailable and running", d.Verdict, d.Record.State)
	}
	closed := make(chan error)
	go func() { closed <- here.Close(t.Context()) }()
	synctest.Wait()
	f.Begin(here, request("here"), lock.Busy)
	down.Store(false)
	own.Settle(done(""))
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

func testCloseDeadline(t *testing.T, f *fixture) {
	g := f.Gate()
	attempt := f.Run(g, request("evt_1"))
	waiter := make(chan lock.Decision)
	go func() { waiter <- g.Begin(context.Background(), request("evt_1")) }()
	synctest.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	go func() {
		<-attempt.Context().Done()
		attempt.Settle(lock.Outcome{State: lock.StateUnknown, Cause: lock.CauseShutdown})
	}()
	if err := g.Close(ctx); err != nil {
		t.Fatal(err)
	}
	if d := <-waiter; d.Verdict != lock.Busy {
		t.Errorf("the waiter got %d", d.Verdict)
	}
	if rec := f.Record("evt_1"); rec.State != lock.StateUnknown || rec.Cause != lock.CauseShutdown {
		t.Errorf("left as %s, %s", rec.State, rec.Cause)
	}
}
