package lock_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/janitor"
)

// limited returns a request with an app limit of two seconds.
func limited(id string, p lock.UnknownPolicy) *lock.Request {
	return with(request(id), func(req *lock.Request, policy *lock.Policy) {
		policy.AppLimit, policy.OnUnknown, req.Wait = 2*time.Second, p, time.Second
	})
}

// hammer redelivers an event until it is replayed or d has passed, and returns the number of
// attempts that began.
func hammer(g *lock.Gate, id string, d time.Duration) (attempts int) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		switch d := g.Begin(context.Background(), limited(id, lock.RetryUnknown)); d.Verdict {
		case lock.Replay:
			return attempts
		case lock.Run:
			attempts++
			d.Attempt.Settle(released)
		}
	}
	return attempts
}

func TestGrace(t *testing.T) {
	t.Parallel()
	slow := func([]lock.Change) error { time.Sleep(700 * time.Millisecond); return nil }
	noRenewals := func(batch []lock.Change) error {
		if batch[0].Next.State == lock.StateRunning {
			return gatetest.ErrConnLost
		}
		return nil
	}
	for _, c := range []struct {
		name    string
		moments []time.Duration
		rejects func([]lock.Change) error
	}{
		{"an outage", nil, nil},
		{"an outage with one brief recovery", []time.Duration{300 * time.Millisecond}, nil},
		{"an outage with two brief recoveries", []time.Duration{time.Second, 50 * time.Millisecond}, nil},
		{"an outage that leaves the store slow", nil, slow},
		{"an outage after which renewals fail", nil, noRenewals},
	} {
		runInFakeTime(t, "the holder saves its 2xx before a takeover after "+c.name, func(t *testing.T, f *fixture) { testHolderComesFirst(t, f, c.moments, c.rejects) })
	}

	runInFakeTime(t, "a holder that stays disconnected is taken over", testCutOffPastGrace)
	runInFakeTime(t, "the grace period overlaps the app limit", testExpiryWithinAppLimit)
	runInFakeTime(t, "the sweep and a new process respect the grace period", testSweep)
	runInFakeTime(t, "an attempt that an operator aborts gets a grace period", testAbortGivesGracePeriod)
	runInFakeTime(t, "any successful store call triggers a flush", testRecoveryTriggersFlush)
	runInFakeTime(t, "done writes are flushed before undos", testDoneIsFlushedBeforeUndos)
}

// testHolderComesFirst checks that after a store outage, the replica that ran the events
// saves its outcomes before another replica takes them over. moments lists the durations of
// brief recoveries during the outage. rejects, if not nil, can fail the first replica's
// writes once the outage is over.
func testHolderComesFirst(t *testing.T, f *fixture, moments []time.Duration, rejects func([]lock.Change) error) {
	fa, fb := &faultyStore{Store: f.Store.Sibling()}, &faultyStore{Store: f.Store.Sibling()}
	a, b := f.Gate(fa), f.Gate(fb)
	const events = 300 // more than fit in one round trip
	var attempts []*lock.Attempt
	for i := range events {
		attempts = append(attempts, f.Run(a, limited(fmt.Sprint("evt_", i), lock.RetryUnknown)))
	}
	fa.GoDown()
	fb.GoDown()
	for _, at := range attempts {
		go at.Settle(done("A"))
	}
	time.Sleep(time.Minute)
	if a.Pending() != events {
		t.Fatalf("unexpected number of pending writes: %d", a.Pending())
	}
	for _, moment := range moments {
		fb.ComeUp()
		hammer(b, "evt_0", moment) // starts the grace period, which then passes during the outage
		fb.GoDown()
		time.Sleep(time.Minute)
	}
	fb.ComeUp()
	time.AfterFunc(2*time.Second, func() { fa.ComeUp(); fa.Reject(rejects) }) // the holder reconnects slightly later
	for i := range events {
		go func() {
			if n := hammer(b, fmt.Sprint("evt_", i), time.Minute); n > 0 {
				t.Errorf("evt_%d ran %d more times", i, n)
			}
		}()
	}
	time.Sleep(time.Minute + 5*time.Second)
	for i := range events {
		f.Replays(b, fmt.Sprint("evt_", i), "A")
	}
}

func testCutOffPastGrace(t *testing.T, f *fixture) {
	fa := &faultyStore{Store: f.Store.Sibling()}
	a, b := f.Gate(fa), f.Gate()
	first := f.Run(a, limited("evt_1", lock.RetryUnknown))
	fa.GoDown()
	go first.Settle(done("A"))
	start := time.Now()
	for hammer(b, "evt_1", time.Millisecond) == 0 {
		if time.Since(start) > 2*time.Second+grace+time.Second {
			t.Fatal("the claim was not taken over after the grace period")
		}
	}
	if took := time.Since(start); took < grace {
		t.Errorf("taken over after %v", took)
	}
	fa.ComeUp()
}

func testExpiryWithinAppLimit(t *testing.T, f *fixture) {
	dead, b := f.Freezable(), f.Gate()
	long := func() *lock.Request {
		return with(request("evt_1"), func(req *lock.Request, p *lock.Policy) { p.AppLimit, req.Wait = 30*time.Second, time.Minute })
	}
	f.Run(dead.Gate, long())
	dead.Freeze()
	defer dead.Thaw()
	start := time.Now()
	d := f.Begin(b, long(), lock.Run)
	if took := time.Since(start); took > 33*time.Second {
		t.Errorf("taken over after %v", took)
	}
	d.Attempt.Settle(done(""))
}

func testSweep(t *testing.T, f *fixture) {
	fa := &faultyStore{Store: f.Store.Sibling()}
	a := f.Gate(fa)
	first := f.Run(a, limited("evt_1", lock.RetryUnknown))
	fa.GoDown()
	go first.Settle(done("A"))
	time.Sleep(time.Minute)
	b := f.Gate() // a process that starts when the store is back
	sweeper := janitor.Start(b, f.Store, janitor.Options{Namespace: "shop"})
	synctest.Wait()
	sweeper.Close()
	if rec := f.Record("evt_1"); rec.State != lock.StateUnknown || rec.MayRunFor <= grace-time.Second {
		t.Fatalf("%s, for another %v", rec.State, rec.MayRunFor)
	}
	time.AfterFunc(4*time.Second, fa.ComeUp)
	if n := hammer(b, "evt_1", 20*time.Second); n > 0 {
		t.Error("the event ran again")
	}
	f.Replays(b, "evt_1", "A")
}

func testAbortGivesGracePeriod(t *testing.T, f *fixture) {
	fa := &faultyStore{Store: f.Store.Sibling()}
	a, b := f.Gate(fa), f.Gate()
	f.Run(b, request("evt_2")).Settle(done("")) // so that b has had contact for a full grace period
	first := f.Run(a, limited("evt_1", lock.RetryUnknown))
	fa.GoDown()
	go first.Settle(done("A"))
	time.Sleep(time.Minute)
	f.decide("evt_1", decision.Abort)
	time.AfterFunc(4*time.Second, fa.ComeUp)
	if n := hammer(b, "evt_1", 20*time.Second); n > 0 {
		t.Error("the event ran again")
	}
	f.Replays(b, "evt_1", "A")
}

func testRecoveryTriggersFlush(t *testing.T, f *fixture) {
	for i := range 25 { // vary the timing relative to the flush loop
		faulty := &faultyStore{Store: f.Store.Sibling()}
		a, id := f.Gate(faulty), fmt.Sprint("evt_", i)
		first := f.Run(a, limited(id, lock.RetryUnknown))
		faulty.GoDown()
		go first.Settle(done("A"))
		time.Sleep(time.Minute + time.Duration(i)*100*time.Millisecond)
		faulty.ComeUp()
		f.Run(a, request("other_"+id)).Settle(done(""))
		time.Sleep(210 * time.Millisecond)
		if rec := f.Record(id); rec.State != lock.StateDone {
			t.Errorf("state = %s, want done", rec.State)
		}
	}
}

func testDoneIsFlushedBeforeUndos(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	a := f.Gate(faulty)
	first := f.Run(a, limited("evt_1", lock.RetryUnknown))
	faulty.GoDown()
	for i := range 4000 {
		go a.Begin(context.Background(), request(fmt.Sprint("abandoned_", i)))
	}
	time.Sleep(5 * time.Second)
	go first.Settle(done("A"))
	time.Sleep(time.Minute)
	faulty.Reject(func([]lock.Change) error {
		time.Sleep(50 * time.Millisecond)
		return nil
	})
	faulty.FailReads(false)
	for f.Record("evt_1").State != lock.StateDone {
		time.Sleep(10 * time.Millisecond)
	}
	if n := a.Pending(); n < 3900 {
		t.Errorf("the done write was saved with only %d undos left, want at least 3900", n)
	}
	time.Sleep(time.Minute)
	if n := a.Pending(); n > 0 {
		t.Errorf("%d writes are still pending", n)
	}
}
