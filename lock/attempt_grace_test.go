package lock_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
)

// away fails all that is asked of a store.
func (f *faultyStore) away() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = func(int, []lock.Change) (bool, bool) { return false, false }
	f.reads = func() bool { return false }
}

func (f *faultyStore) back() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault, f.reads, f.refuses = nil, nil, nil
}

// limited is an ask whose app can work for two seconds.
func limited(id string, p lock.UnknownPolicy) *lock.Request {
	return with(ask(id), func(a *lock.Request, policy *lock.Policy) {
		policy.AppLimit, policy.OnUnknown, a.Wait = 2*time.Second, p, time.Second
	})
}

// hammer delivers an event until it is replayed, and says how many attempts began.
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
			return errCut
		}
		return nil
	}
	for _, c := range []struct {
		name    string
		moments []time.Duration
		refuses func([]lock.Change) error
	}{
		{"an outage", nil, nil},
		{"an outage with a moment in between", []time.Duration{300 * time.Millisecond}, nil},
		{"an outage with two", []time.Duration{time.Second, 50 * time.Millisecond}, nil},
		{"an outage that leaves the store slow", nil, slow},
		{"an outage that leaves renewals too much for the store", nil, noRenewals},
	} {
		bubble(t, "C03 who has the 2xx comes first after "+c.name, func(t *testing.T, r *rig) { testHolderComesFirst(t, r, c.moments, c.refuses) })
	}

	bubble(t, "C03 who is cut off for longer is not waited for", testCutOffPastGrace)
	bubble(t, "C03 a lapse that is found while the app may be working takes no longer", testLapseWithinAppLimit)
	bubble(t, "C03 the sweep, and what has begun since, leave the time too", testSweep)
	bubble(t, "C03 an operator who cuts it leaves the time too", testOperatorWhoCutsItLeavesTimeToo)
	bubble(t, "C03 a pending write goes out with the first answer to anybody", testPendingWriteGoesOutWithFirstAnswerToAnybody)
	bubble(t, "C03 what says done is written before what undoes begins", testWhatSaysDoneIsWrittenBeforeWhatUndoesBegins)
}

// Moments are how long the store is there in between; refuses is how it treats the holder's writes afterwards.
func testHolderComesFirst(t *testing.T, r *rig, moments []time.Duration, refuses func([]lock.Change) error) {
	fa, fb := &faultyStore{Store: r.store.Sibling()}, &faultyStore{Store: r.store.Sibling()}
	a, b := r.gate(fa), r.gate(fb)
	const events = 300 // more than a round trip takes
	var attempts []*lock.Attempt
	for i := range events {
		attempts = append(attempts, r.run(a, limited(fmt.Sprint("evt_", i), lock.RetryUnknown)))
	}
	fa.away()
	fb.away()
	for _, at := range attempts {
		go at.Settle(done("A"))
	}
	time.Sleep(time.Minute)
	if a.Pending() != events {
		t.Fatalf("%d pending", a.Pending())
	}
	for _, moment := range moments {
		fb.back()
		hammer(b, "evt_0", moment) // it is found lapsed, and the grace runs in the dark
		fb.away()
		time.Sleep(time.Minute)
	}
	fb.back()
	time.AfterFunc(2*time.Second, func() { fa.back(); fa.refuse(refuses) }) // its network comes a little later
	for i := range events {
		go func() {
			if n := hammer(b, fmt.Sprint("evt_", i), time.Minute); n > 0 {
				t.Errorf("evt_%d ran %d times more", i, n)
			}
		}()
	}
	time.Sleep(time.Minute + 5*time.Second)
	for i := range events {
		r.replays(b, fmt.Sprint("evt_", i), "A")
	}
	if r.count(lock.EventGrace) == 0 {
		t.Error("no grace was counted")
	}
}

func testCutOffPastGrace(t *testing.T, r *rig) {
	fa := &faultyStore{Store: r.store.Sibling()}
	a, b := r.gate(fa), r.gate()
	first := r.run(a, limited("evt_1", lock.RetryUnknown))
	fa.away()
	go first.Settle(done("A"))
	start := time.Now()
	for hammer(b, "evt_1", time.Millisecond) == 0 {
		if time.Since(start) > 2*time.Second+grace+time.Second {
			t.Fatal("nobody takes over")
		}
	}
	if took := time.Since(start); took < grace {
		t.Errorf("taken over after %v", took)
	}
	fa.back()
}

func testLapseWithinAppLimit(t *testing.T, r *rig) {
	dead, b := r.frozen(), r.gate()
	long := func() *lock.Request {
		return with(ask("evt_1"), func(a *lock.Request, p *lock.Policy) { p.AppLimit, a.Wait = 30*time.Second, time.Minute })
	}
	r.run(dead.gate, long())
	dead.freeze()
	defer dead.thaw()
	start := time.Now()
	d := r.begin(b, long(), lock.Run)
	if took := time.Since(start); took > 33*time.Second {
		t.Errorf("taken over after %v", took)
	}
	if r.count(lock.EventGrace) != 0 {
		t.Error("a grace was counted")
	}
	d.Attempt.Settle(done(""))
}

func testSweep(t *testing.T, r *rig) {
	fa := &faultyStore{Store: r.store.Sibling()}
	a := r.gate(fa)
	first := r.run(a, limited("evt_1", lock.RetryUnknown))
	fa.away()
	go first.Settle(done("A"))
	time.Sleep(time.Minute)
	b := r.gate() // a process that starts when the store is back
	lock.Sweep(b, r.store.Sibling(), "shop")
	if rec := r.record("evt_1"); rec.State != lock.StateUnknown || rec.RunsUntil <= grace-time.Second {
		t.Fatalf("%s, for another %v", rec.State, rec.RunsUntil)
	}
	time.AfterFunc(4*time.Second, fa.back)
	if n := hammer(b, "evt_1", 20*time.Second); n > 0 {
		t.Error("run again")
	}
	r.replays(b, "evt_1", "A")
}

func testOperatorWhoCutsItLeavesTimeToo(t *testing.T, r *rig) {
	fa := &faultyStore{Store: r.store.Sibling()}
	a, b := r.gate(fa), r.gate()
	r.run(b, ask("evt_2")).Settle(done("")) // it has long been in touch with the store
	first := r.run(a, limited("evt_1", lock.RetryUnknown))
	fa.away()
	go first.Settle(done("A"))
	time.Sleep(time.Minute)
	r.say("evt_1", decision.Release)
	time.AfterFunc(4*time.Second, fa.back)
	if n := hammer(b, "evt_1", 20*time.Second); n > 0 {
		t.Error("run again")
	}
	r.replays(b, "evt_1", "A")
}

func testPendingWriteGoesOutWithFirstAnswerToAnybody(t *testing.T, r *rig) {
	for i := range 25 { // wherever between two tries it is
		f := &faultyStore{Store: r.store.Sibling()}
		a, id := r.gate(f), fmt.Sprint("evt_", i)
		first := r.run(a, limited(id, lock.RetryUnknown))
		f.away()
		go first.Settle(done("A"))
		time.Sleep(time.Minute + time.Duration(i)*100*time.Millisecond)
		f.back()
		r.run(a, ask("other_"+id)).Settle(done(""))
		time.Sleep(210 * time.Millisecond)
		if rec := r.record(id); rec.State != lock.StateDone {
			t.Errorf("still %s", rec.State)
		}
	}
}

func testWhatSaysDoneIsWrittenBeforeWhatUndoesBegins(t *testing.T, r *rig) {
	f := &faultyStore{Store: r.store.Sibling()}
	a := r.gate(f)
	first := r.run(a, limited("evt_1", lock.RetryUnknown))
	f.away()
	for i := range 4000 {
		go a.Begin(context.Background(), ask(fmt.Sprint("vain_", i)))
	}
	time.Sleep(5 * time.Second)
	go first.Settle(done("A"))
	time.Sleep(time.Minute)
	f.refuse(func([]lock.Change) error {
		time.Sleep(50 * time.Millisecond)
		return nil
	})
	f.mu.Lock()
	f.reads = nil
	f.mu.Unlock()
	for r.record("evt_1").State != lock.StateDone {
		time.Sleep(10 * time.Millisecond)
	}
	if n := a.Pending(); n < 3900 {
		t.Errorf("written when %d were left", n)
	}
	time.Sleep(time.Minute)
	if n := a.Pending(); n > 0 {
		t.Errorf("%d are left", n)
	}
}

func TestCutOff(t *testing.T) {
	for name, fails := range map[string]func(p *process){
		"fails": func(p *process) { p.f.away() },
		"hangs": func(p *process) { p.freeze() },
	} {
		bubble(t, "C05 with no app limit the exchange ends with the lease, where the store "+name, func(t *testing.T, r *rig) {
			a, b := r.frozen(), r.gate()
			first := r.run(a.gate, ask("evt_1"))
			time.Sleep(5 * time.Second)
			if first.Lost().Err() != nil {
				t.Fatal("ended while it was renewed")
			}
			fails(a)
			cut := time.Now()
			next := make(chan time.Time, 1)
			go func() {
				d := b.Begin(context.Background(), with(ask("evt_1"), func(a *lock.Request, _ *lock.Policy) { a.Wait = time.Minute }))
				next <- time.Now()
				d.Attempt.Settle(done("B"))
			}()
			<-first.Lost().Done()
			ended := time.Now()
			if took := ended.Sub(cut); took > 2*time.Second {
				t.Errorf("its exchange goes on for %v", took)
			}
			if began := <-next; began.Before(ended) {
				t.Error("two at once")
			}
			a.f.back()
			a.thaw()
			first.Settle(broken)
		})
	}

	bubble(t, "C05 with an app limit it goes on: a 2xx is proof, however late", func(t *testing.T, r *rig) {
		a := r.frozen()
		first := r.run(a.gate, limited("evt_1", lock.RetryUnknown))
		a.f.away()
		time.Sleep(time.Minute)
		if first.Lost().Err() != nil {
			t.Error("ended")
		}
		a.f.back()
		first.Settle(done("A"))
	})
}

func TestUnfit(t *testing.T) {
	unfit := func([]lock.Change) error { return fmt.Errorf("read-only: %w", lock.ErrUnfit) }

	bubble(t, "C06 a store that is unfit for a moment refuses nobody", func(t *testing.T, r *rig) {
		f := &faultyStore{Store: r.store.Sibling()}
		g := r.gate(f)
		f.refuse(unfit)
		time.AfterFunc(300*time.Millisecond, func() { f.refuse(nil) })
		first := r.run(g, ask("evt_1"))
		f.refuse(unfit)
		time.AfterFunc(300*time.Millisecond, func() { f.refuse(nil) })
		if got := first.Settle(done("A")); got != lock.SettleStands {
			t.Errorf("settle: %d", got)
		}
	})

	bubble(t, "C06 and for longer strips nothing of what waits", func(t *testing.T, r *rig) {
		f := &faultyStore{Store: r.store.Sibling()}
		a, b := r.gate(f), r.gate()
		first := r.run(a, ask("evt_1"))
		second := r.run(a, with(ask("evt_2"), func(a *lock.Request, _ *lock.Policy) { a.Request = func() []byte { return []byte("request") } }))
		f.refuse(unfit)
		go second.Settle(fiveOO)
		if got := first.Settle(done("A")); got != lock.SettlePending {
			t.Errorf("settle: %d", got)
		}
		time.Sleep(5 * time.Minute)
		f.refuse(nil)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if d := r.begin(b, ask("evt_1"), lock.Replay); d.Answer.Stub || string(d.Answer.Body) != "A" {
			t.Errorf("%+v", d.Answer)
		}
		if rec := r.record("evt_2"); string(rec.Request) != string(lock.Seal([]byte("request"))) {
			t.Errorf("%s, with the request %q", rec.State, rec.Request)
		}
	})

	bubble(t, "C06 a delivery is told after the store's timeout", func(t *testing.T, r *rig) {
		f := &faultyStore{Store: r.store.Sibling()}
		g := r.gate(f)
		f.refuse(unfit)
		start := time.Now()
		r.begin(g, ask("evt_1"), lock.Unavailable)
		if took := time.Since(start); took > 2100*time.Millisecond {
			t.Errorf("told after %v", took)
		}
		f.refuse(nil)
	})
}

func TestJournalOfAnother(t *testing.T) {
	bubble(t, "C15 what a process left pending that has ended is flushed by who shares its folder", func(t *testing.T, r *rig) {
		dir := t.TempDir()
		a, fa, ja := r.journaled(dir)
		b, fb, jb := r.journaled(dir) // it was there before the other one ended
		defer kill(b, fb, jb)
		background := lock.StartBackground(b, r.store.Sibling(), lock.BackgroundOptions{Namespace: "shop", Lease: 6 * time.Second})
		defer background.Close()
		first := r.run(a, limited("evt_1", lock.RetryUnknown))
		fa.away()
		first.Settle(done("A"))
		kill(a, fa, ja)
		time.Sleep(4 * time.Second)
		r.replays(b, "evt_1", "A")
	})
}
