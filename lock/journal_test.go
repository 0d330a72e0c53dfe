package lock_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/janitor"
	"oncegate/lock/journal"
	"oncegate/lock/store/batcher"
)

// journaled returns a Gate with a faulty store and a journal in dir.
func (f *fixture) journaled(dir string) (*lock.Gate, *faultyStore, *journal.Journal) {
	f.T.Helper()
	j, err := journal.Open(dir, 0)
	if err != nil {
		f.T.Fatal(err)
	}
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := lock.NewGate(batcher.New(faulty, 2*time.Second), lock.Options{Journal: j, Observe: f.Observe})
	return g, faulty, j
}

// kill simulates SIGKILL: the Gate can no longer write to its store or journal.
func kill(g *lock.Gate, f *faultyStore, j *journal.Journal) {
	_ = j.Close()
	f.GoDown()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = g.Close(ctx)
}

func TestJournal(t *testing.T) {
	runInFakeTime(t, "the next process saves a pending settle", testNextProcessSavesSettle)
	runInFakeTime(t, "the next process renews a claim until its settle is saved", testNextProcessRenewsClaim)
	runInFakeTime(t, "the next process undoes an abandoned begin", testNextProcessUndoesBegin)
	runInFakeTime(t, "Close reports an error only for writes that are not journaled", testCloseReportsLostWrites)
	runInFakeTime(t, "a recovered unknown outcome keeps the app limit", testRecoveredUnknownKeepsAppLimit)
	runInFakeTime(t, "a full journal is reported and the write stays in memory", testFullJournalIsReported)
}

func testNextProcessSavesSettle(t *testing.T, f *fixture) {
	dir := t.TempDir()
	g, faulty, j := f.journaled(dir)
	long := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.Lease = time.Second })
	attempt := f.Run(g, long)
	faulty.Set(failWrites)
	if got := attempt.Settle(done("paid")); got != lock.SettlePending {
		t.Fatalf("Settle = %d, want SettlePending", got)
	}
	kill(g, faulty, j)

	// Another process finds the expired lease and holds the event.
	b := f.Gate()
	hold := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	f.Begin(b, hold, lock.Held)

	g, faulty, j = f.journaled(dir)
	if j.Found.Pending != 1 || g.Pending() != 1 {
		t.Errorf("found %+v, pending %d", j.Found, g.Pending())
	}
	if d := f.Begin(g, request("evt_1"), lock.Replay); !d.Waited || string(d.Response.Body) != "paid" {
		t.Error("the delivery did not wait for the pending write")
	}
	f.Replays(b, "evt_1", "paid")
	kill(g, faulty, j)
	g, faulty, j = f.journaled(dir)
	if j.Found.Pending != 0 {
		t.Errorf("the flushed write is still in the journal: %+v", j.Found)
	}
	kill(g, faulty, j)
}

func testNextProcessRenewsClaim(t *testing.T, f *fixture) {
	dir := t.TempDir()
	g, faulty, j := f.journaled(dir)
	long := func(id string) *lock.Request {
		return with(request(id), func(req *lock.Request, p *lock.Policy) {
			p.Lease, p.KeepRequest, req.Wait = 10*time.Second, true, time.Second
			req.Request = func() []byte { return []byte("request of " + id) }
		})
	}
	big, small := f.Run(g, long("evt_1")), rejectLarge(lock.ErrUnavailable)
	hung := f.Run(g, long("evt_2"))
	faulty.Set(failWrites)
	go hung.Settle(broken)
	if got := big.Settle(done(string(make([]byte, 2000)))); got != lock.SettlePending {
		t.Fatalf("Settle = %d, want SettlePending", got)
	}
	time.Sleep(time.Second)
	kill(g, faulty, j)

	g, faulty, j = f.journaled(dir)
	faulty.Reject(func(batch []lock.Change) error {
		for i := range batch {
			if batch[i].Next.State == lock.StateUnknown {
				return lock.ErrUnavailable
			}
		}
		return small(batch)
	})
	time.Sleep(5 * time.Second)
	b := f.Gate()
	for range 10 {
		time.Sleep(10 * time.Second)
		f.Begin(b, long("evt_1"), lock.Busy)
		rec := f.WantState("evt_2", lock.StateRunning)
		if rec.Lease <= 0 {
			t.Errorf("lease = %v, want it renewed", rec.Lease)
		}
		if got := string(unsealed(t, rec.Request)); got != "request of evt_2" {
			t.Errorf("stored request = %q, want %q", got, "request of evt_2")
		}
	}
	faulty.Reject(nil)
	time.Sleep(5 * time.Second)
	if d := f.Begin(b, long("evt_1"), lock.Replay); len(d.Response.Body) != 2000 {
		t.Error("the replay has the wrong response")
	}
	rec := f.WantState("evt_2", lock.StateUnknown)
	if rec.Cause != lock.CauseBroken {
		t.Errorf("cause = %q, want %q", rec.Cause, lock.CauseBroken)
	}
	if rec.NoResponses != 1 {
		t.Errorf("NoResponses = %v, want 1", rec.NoResponses)
	}
	kill(g, faulty, j)
}

func testNextProcessUndoesBegin(t *testing.T, f *fixture) {
	dir := t.TempDir()
	g, faulty, j := f.journaled(dir)
	var late []lock.Change
	faulty.Set(func(_ int, batch []lock.Change) (bool, bool) { late = batch; return false, false })
	f.Begin(g, request("evt_1"), lock.Unavailable)
	kill(g, faulty, j)
	g, faulty, j = f.journaled(dir)
	time.Sleep(time.Second)
	if _, err := f.Store.Apply(context.Background(), late); err != nil {
		t.Fatal(err)
	}
	if rec := f.Record("evt_1"); rec.State != lock.StateReleased || rec.Cause != lock.CauseUndone {
		t.Errorf("unexpected state %s (%s)", rec.State, rec.Cause)
	}
	kill(g, faulty, j)
}

func testCloseReportsLostWrites(t *testing.T, f *fixture) {
	g, faulty, j := f.journaled(t.TempDir())
	attempt := f.Run(g, request("evt_1"))
	faulty.Set(failWrites)
	attempt.Settle(done("kept"))
	if err := g.Close(context.Background()); err != nil {
		t.Error(err)
	}
	if err := j.Close(); err != nil {
		t.Error(err)
	}

	bare := f.Gate(faulty)
	faulty.Set(nil)
	attempt = f.Run(bare, request("evt_2"))
	faulty.Set(failWrites)
	attempt.Settle(done("lost"))
	if err := bare.Close(context.Background()); err == nil {
		t.Error("Close returned no error although a write was lost")
	}
}

func testRecoveredUnknownKeepsAppLimit(t *testing.T, f *fixture) {
	dir := t.TempDir()
	g, faulty, j := f.journaled(dir)
	limited := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.AppLimit = time.Minute })
	attempt := f.Run(g, limited)
	faulty.Set(failWrites)
	attempt.Settle(broken)
	kill(g, faulty, j)
	time.Sleep(10 * time.Second)
	g, faulty, j = f.journaled(dir)
	time.Sleep(time.Second)
	rec := f.WantState("evt_1", lock.StateUnknown)
	if rec.Cause != lock.CauseBroken {
		t.Errorf("cause = %q, want %q", rec.Cause, lock.CauseBroken)
	}
	if rec.MayRunFor < 48*time.Second {
		t.Errorf("MayRunFor = %v, want at least 48s", rec.MayRunFor)
	}
	kill(g, faulty, j)
}

func testFullJournalIsReported(t *testing.T, f *fixture) {
	j, err := journal.Open(t.TempDir(), 100)
	if err != nil {
		t.Fatal(err)
	}
	faulty := &faultyStore{Store: f.Store.Sibling()}
	var reported error
	g := lock.NewGate(batcher.New(faulty, 2*time.Second), lock.Options{Journal: j, Observe: func(e lock.Event) {
		if e.Kind == lock.EventJournalError {
			reported = e.Err
		}
	}})
	attempt := f.Run(g, request("evt_1"))
	faulty.Set(failWrites)
	if got := attempt.Settle(done("kept")); got != lock.SettlePending || !errors.Is(reported, journal.ErrFull) {
		t.Errorf("Settle = %d and reported %v, want SettlePending and ErrFull", got, reported)
	}
	faulty.Set(nil)
	time.Sleep(5 * time.Second)
	f.Replays(g, "evt_1", "kept")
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

// FuzzPendingWrite checks that any decodable journal entry survives a round trip.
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
func TestAdoptJournal(t *testing.T) {
	runInFakeTime(t, "a running process flushes the journal of a crashed one", func(t *testing.T, f *fixture) {
		dir := t.TempDir()
		a, fa, ja := f.journaled(dir)
		b, fb, jb := f.journaled(dir) // starts before the other process crashes
		defer kill(b, fb, jb)
		maintenance := janitor.Start(b, f.Store.Sibling(), janitor.Options{Namespace: "shop", Lease: 6 * time.Second})
		defer maintenance.Close()
		first := f.Run(a, limited("evt_1", lock.RetryUnknown))
		fa.GoDown()
		first.Settle(done("A"))
		kill(a, fa, ja)
		time.Sleep(4 * time.Second)
		f.Replays(b, "evt_1", "A")
	})
}
