package lock_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/batcher"
	"oncegate/lock/journal"
)

// journaled returns a Gate whose store fails as told, and its journal.
func (r *rig) journaled(dir string) (*lock.Gate, *faultyStore, *journal.Journal) {
	r.t.Helper()
	j, err := journal.Open(dir, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	f := &faultyStore{Store: r.store.Sibling()}
	g := lock.NewGate(batcher.New(f, 2*time.Second), lock.Options{Journal: j, Observe: func(e lock.Event) { r.events[e.Kind].Add(1) }})
	return g, f, j
}

// kill ends a process as SIGKILL does: nothing it does has any effect from now on.
func kill(g *lock.Gate, f *faultyStore, j *journal.Journal) {
	_ = j.Close()
	f.set(func(int, []lock.Change) (bool, bool) { return false, false })
	f.mu.Lock()
	f.reads = func() bool { return false }
	f.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = g.Close(ctx)
}

var out = func(int, []lock.Change) (bool, bool) { return false, false }

func TestJournal(t *testing.T) {
	bubble(t, "B35 a settle that was pending is delivered by the next process", testSettleThatWasPendingIsDeliveredByNextProcess)
	bubble(t, "B25 a claim whose settle is pending is renewed by the next process until that stands", testClaimWhoseSettleIsPendingIsRenewedByNextProcess)
	bubble(t, "a given-up begin is undone by the next process", testGivenUpBeginIsUndoneByNextProcess)
	bubble(t, "what is pending and kept is not lost, says Close", testWhatIsPendingAndKeptIsNotLost)
	bubble(t, "an unknown that is delivered later gives the app its time", testUnknownThatIsDeliveredLaterGivesAppItsTime)
	bubble(t, "a full journal is told, and the write kept in memory", testFullJournalIsReported)
}

func testSettleThatWasPendingIsDeliveredByNextProcess(t *testing.T, r *rig) {
	dir := t.TempDir()
	g, f, j := r.journaled(dir)
	long := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.Lease = time.Second })
	attempt := r.run(g, long)
	f.set(out)
	if got := attempt.Settle(done("paid")); got != lock.SettlePending {
		t.Fatalf("settle: %d", got)
	}
	kill(g, f, j)

	// Another process finds the lease over, and runs the event no more than the policy lets it.
	b := r.gate()
	hold := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	r.begin(b, hold, lock.Held)

	g, f, j = r.journaled(dir)
	if j.Found.Pending != 1 || g.Pending() != 1 {
		t.Errorf("found %+v, pending %d", j.Found, g.Pending())
	}
	if d := r.begin(g, ask("evt_1"), lock.Replay); !d.Waited || string(d.Answer.Body) != "paid" {
		t.Error("the delivery did not wait for what was pending")
	}
	r.replays(b, "evt_1", "paid")
	kill(g, f, j)
	g, f, j = r.journaled(dir)
	if j.Found.Pending != 0 {
		t.Errorf("flushed, and still found: %+v", j.Found)
	}
	kill(g, f, j)
}

func testClaimWhoseSettleIsPendingIsRenewedByNextProcess(t *testing.T, r *rig) {
	dir := t.TempDir()
	g, f, j := r.journaled(dir)
	long := func(id string) *lock.Request {
		return with(ask(id), func(a *lock.Request, p *lock.Policy) {
			p.Lease, p.KeepRequest, a.Wait = 10*time.Second, true, time.Second
			a.Request = func() []byte { return []byte("request of " + id) }
		})
	}
	big, small := r.run(g, long("evt_1")), small(lock.ErrUnavailable)
	hung := r.run(g, long("evt_2"))
	f.set(out)
	go hung.Settle(broken)
	if got := big.Settle(done(string(make([]byte, 2000)))); got != lock.SettlePending {
		t.Fatalf("settle: %d", got)
	}
	time.Sleep(time.Second)
	kill(g, f, j)

	g, f, j = r.journaled(dir)
	f.refuse(func(batch []lock.Change) error {
		for i := range batch {
			if batch[i].Next.State == lock.StateUnknown {
				return lock.ErrUnavailable
			}
		}
		return small(batch)
	})
	time.Sleep(5 * time.Second)
	b := r.gate()
	for range 10 {
		time.Sleep(10 * time.Second)
		r.begin(b, long("evt_1"), lock.Busy)
		if rec := r.record("evt_2"); rec.State != lock.StateRunning || rec.Lease <= 0 || string(unsealed(t, rec.Request)) != "request of evt_2" {
			t.Errorf("%s for another %v", rec.State, rec.Lease)
		}
	}
	f.refuse(nil)
	time.Sleep(5 * time.Second)
	if d := r.begin(b, long("evt_1"), lock.Replay); len(d.Answer.Body) != 2000 {
		t.Error("another answer")
	}
	if rec := r.record("evt_2"); rec.State != lock.StateUnknown || rec.Reason != lock.ReasonBroken || rec.Unanswered != 1 {
		t.Errorf("stands as %s (%s), %d without an answer", rec.State, rec.Reason, rec.Unanswered)
	}
	kill(g, f, j)
}

func testGivenUpBeginIsUndoneByNextProcess(t *testing.T, r *rig) {
	dir := t.TempDir()
	g, f, j := r.journaled(dir)
	var late []lock.Change
	f.set(func(_ int, batch []lock.Change) (bool, bool) { late = batch; return false, false })
	r.begin(g, ask("evt_1"), lock.Unavailable)
	kill(g, f, j)
	g, f, j = r.journaled(dir)
	time.Sleep(time.Second)
	if _, err := r.store.Apply(context.Background(), late); err != nil {
		t.Fatal(err)
	}
	if rec := r.record("evt_1"); rec.State != lock.StateReleased || rec.Reason != lock.ReasonGivenUp {
		t.Errorf("stands as %s (%s)", rec.State, rec.Reason)
	}
	kill(g, f, j)
}

func testWhatIsPendingAndKeptIsNotLost(t *testing.T, r *rig) {
	g, f, j := r.journaled(t.TempDir())
	attempt := r.run(g, ask("evt_1"))
	f.set(out)
	attempt.Settle(done("kept"))
	if err := g.Close(context.Background()); err != nil {
		t.Error(err)
	}
	if err := j.Close(); err != nil {
		t.Error(err)
	}

	bare := r.gate(f)
	f.set(nil)
	attempt = r.run(bare, ask("evt_2"))
	f.set(out)
	attempt.Settle(done("lost"))
	if err := bare.Close(context.Background()); err == nil {
		t.Error("without a journal it is lost, and Close does not say so")
	}
}

func testUnknownThatIsDeliveredLaterGivesAppItsTime(t *testing.T, r *rig) {
	dir := t.TempDir()
	g, f, j := r.journaled(dir)
	limited := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.AppLimit = time.Minute })
	attempt := r.run(g, limited)
	f.set(out)
	attempt.Settle(broken)
	kill(g, f, j)
	time.Sleep(10 * time.Second)
	g, f, j = r.journaled(dir)
	time.Sleep(time.Second)
	if rec := r.record("evt_1"); rec.State != lock.StateUnknown || rec.RunsUntil < 48*time.Second || rec.Reason != lock.ReasonBroken {
		t.Errorf("%s (%s), runs for %v", rec.State, rec.Reason, rec.RunsUntil)
	}
	kill(g, f, j)
}

func testFullJournalIsReported(t *testing.T, r *rig) {
	j, err := journal.Open(t.TempDir(), 100)
	if err != nil {
		t.Fatal(err)
	}
	f := &faultyStore{Store: r.store.Sibling()}
	var reported error
	g := lock.NewGate(batcher.New(f, 2*time.Second), lock.Options{Journal: j, Observe: func(e lock.Event) {
		if e.Kind == lock.EventJournalError {
			reported = e.Err
		}
	}})
	attempt := r.run(g, ask("evt_1"))
	f.set(out)
	if got := attempt.Settle(done("kept")); got != lock.SettlePending || !errors.Is(reported, journal.ErrFull) {
		t.Errorf("settle: %d, told %v", got, reported)
	}
	f.set(nil)
	time.Sleep(5 * time.Second)
	r.replays(g, "evt_1", "kept")
	if err := errors.Join(g.Close(context.Background()), j.Close()); err != nil {
		t.Error(err)
	}
}

func unsealed(t *testing.T, blob []byte) []byte {
	t.Helper()
	text, err := lock.Unseal(blob)
	if err != nil {
		t.Error(err)
	}
	return text
}

// FuzzPendingWrite reads any text, and what it could read it reads the same again.
func FuzzPendingWrite(f *testing.F) {
	for _, p := range lock.Texts() {
		f.Add(p)
	}
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		again, err := lock.Resave(text)
		if err != nil {
			return
		}
		twice, err := lock.Resave(again)
		if err != nil || fmt.Sprintf("%q", twice) != fmt.Sprintf("%q", again) {
			t.Errorf("%q becomes %q (%v)", again, twice, err)
		}
	})
}
