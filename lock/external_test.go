package lock_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storetest"
)

var ownedPolicy = &lock.Policy{Lease: 2 * time.Second, AppLimit: time.Minute, Retention: time.Hour}

func owned(owner byte) *lock.Request {
	return &lock.Request{Items: []lock.Item{item("job")}, Policy: ownedPolicy, Owner: lock.Owner{owner}}
}

// ticket claims an event as an external queue worker would, and returns the [lock.Ticket]
// with which any replica can renew or settle the attempt.
func (f *fixture) ticket(g *lock.Gate, req *lock.Request, wantRepeated bool) *lock.Ticket {
	f.T.Helper()
	d, repeated := g.BeginOwned(f.T.Context(), req)
	if d.Verdict != lock.Run {
		f.T.Fatalf("verdict %d, want Run (error %v)", d.Verdict, d.Err)
	}
	defer d.Attempt.Suspend()
	if repeated != wantRepeated {
		f.T.Fatalf("repeated: %v", repeated)
	}
	return new(d.Attempt.Ticket())
}

func (f *fixture) settleTicket(g *lock.Gate, ticket *lock.Ticket, o lock.Outcome, want lock.Settlement) {
	f.T.Helper()
	if got, err := g.SettleTicket(ticket, ownedPolicy, o); got != want || err != nil {
		f.T.Fatalf("settled as %s: %+v, %v; want %+v", o.State, got, err, want)
	}
}

// switched returns a Gate whose store calls fail with fault while the returned flag is true.
func (f *fixture) switched(fault storetest.Fault) (*lock.Gate, *atomic.Bool) {
	on := new(atomic.Bool)
	on.Store(true)
	return f.Gate(storetest.NewFlaky(f.Store, func(storetest.Call) storetest.Fault {
		if on.Load() {
			return fault
		}
		return storetest.NoFault
	})), on
}

func TestRepeatedBeginIsNotUndoneByTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		first, repliesLost := f.switched(storetest.After)
		if d, _ := first.BeginOwned(t.Context(), owned(1)); d.Verdict != lock.Unavailable {
			t.Fatalf("verdict = %d, want Unavailable", d.Verdict)
		}
		ticket := f.ticket(f.Gate(), owned(1), true)
		repliesLost.Store(false)
		time.Sleep(1500 * time.Millisecond)
		f.WantState("job", lock.StateRunning)
		if got := first.Pending(); got != 0 {
			t.Fatalf("%d writes are pending, want 0", got)
		}
		if ticket.Attempt != 1 {
			t.Fatalf("the ticket's attempt = %v, want 1", ticket.Attempt)
		}
		if ticket.Flags != 0 {
			t.Fatalf("the ticket's flags = %v, want 0", ticket.Flags)
		}
	})
}

func TestTicketWorksOnAnyProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ticket := f.ticket(f.Gate(), owned(1), false)
		f.ticket(f.Gate(), owned(1), true)
		if d, _ := f.Gate().BeginOwned(t.Context(), owned(2)); d.Verdict != lock.Busy {
			t.Fatalf("another owner: verdict %d", d.Verdict)
		}
		f.settleTicket(f.Gate(), ticket, done("a"), lock.Settlement{})
		f.settleTicket(f.Gate(), ticket, done("a"), lock.Settlement{Repeated: true})
		f.settleTicket(f.Gate(), ticket, released, lock.Settlement{Result: lock.SettleFenced})
		f.Begin(f.Gate(), owned(1), lock.Replay)
	})
}

func TestResumeEndsAtTheAppLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		g := f.Gate()
		ticket := f.ticket(g, owned(1), false)
		for range 6 {
			time.Sleep(10 * time.Second)
			a, err := g.Resume(ticket, ownedPolicy)
			if err != nil {
				t.Fatal(err)
			}
			a.Suspend()
			f.Begin(f.Gate(), owned(2), lock.Busy)
		}
		time.Sleep(10 * time.Second)
		if _, err := g.Resume(ticket, ownedPolicy); !errors.Is(err, lock.ErrEnded) {
			t.Fatal(err)
		}
	})
}

func TestExpiredLeaseResumesWithinGracePeriod(t *testing.T) {
	for after, want := range map[time.Duration]error{time.Second: nil, time.Minute: lock.ErrEnded} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			ticket := f.ticket(f.Gate(), owned(1), false)
			time.Sleep(2 * ownedPolicy.AppLimit)
			f.Begin(f.Gate(), owned(2), lock.Settling)
			time.Sleep(after)
			a, err := f.Gate().Resume(ticket, ownedPolicy)
			if err == nil {
				a.Suspend()
			}
			if !errors.Is(err, want) {
				t.Errorf("after %s: %v", after, err)
			}
		})
	}
}

func TestLateTicket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		g := f.Gate()
		ticket := f.ticket(g, owned(1), false)
		time.Sleep(2 * time.Minute)
		next := f.Run(f.Gate(), with(owned(2), func(req *lock.Request, _ *lock.Policy) { req.Wait = time.Minute }))
		f.settleTicket(g, ticket, released, lock.Settlement{Result: lock.SettleFenced})
		f.settleTicket(g, ticket, done("a"), lock.Settlement{Result: lock.SettlePending})
		f.settleTicket(g, ticket, done("a"), lock.Settlement{Result: lock.SettlePending, Repeated: true})
		next.Settle(released)
		time.Sleep(time.Second)
		f.settleTicket(g, ticket, done("a"), lock.Settlement{Late: true, Repeated: true})
	})
}

func TestPendingSuccessDoesNotSettleAnotherAttempt(t *testing.T) {
	for _, second := range []byte{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			g := f.Gate()
			late := f.ticket(g, owned(1), false)
			f.settleTicket(g, late, released, lock.Settlement{})
			next := f.ticket(g, owned(second), false)
			f.settleTicket(g, late, done("a"), lock.Settlement{Result: lock.SettlePending})
			f.settleTicket(g, next, done("b"), lock.Settlement{})
			if d := f.Begin(f.Gate(), owned(3), lock.Replay); string(d.Response.Body) != "b" {
				t.Errorf("replayed %q, want b", d.Response.Body)
			}
		})
	}
}

func TestTicketSuccessSurvivesOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ticket := f.ticket(f.Gate(), owned(1), false)
		g, down := f.switched(storetest.Before)
		f.settleTicket(g, ticket, done("a"), lock.Settlement{Result: lock.SettlePending})
		time.Sleep(5 * time.Minute)
		down.Store(false)
		f.Begin(f.Gate(), with(owned(2), func(req *lock.Request, _ *lock.Policy) { req.Wait = time.Minute }), lock.Replay)
	})
}

func TestOwnerGracePeriodSurvivesRestart(t *testing.T) {
	for down, appLeft := range map[time.Duration]time.Duration{2 * time.Minute: 0, 10 * time.Second: 50 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			f, dir := newFixture(t), t.TempDir()
			g, faulty, j := f.journaled(dir)
			a := f.Run(g, with(owned(1), func(_ *lock.Request, p *lock.Policy) { p.Origin = lock.OriginJob }))
			faulty.Set(failWrites)
			a.Settle(broken)
			kill(g, faulty, j)
			g, faulty, j = f.journaled(dir)
			defer kill(g, faulty, j)
			faulty.Set(failWrites)
			time.Sleep(down)
			faulty.Set(nil)
			time.Sleep(3 * time.Second)
			rec := f.Record("job")
			if rec.State != lock.StateUnknown {
				t.Errorf("after an outage of %s: state = %v, want unknown", down, rec.State)
			}
			if rec.MayRunFor <= appLeft || rec.MayRunFor > appLeft+8*time.Second {
				t.Errorf("after an outage of %s: MayRunFor = %s, want up to 8s more than %s", down, rec.MayRunFor, appLeft)
			}
		})
	}
}

func TestHandOverLastsAsLongAsTheApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		if err := f.Run(f.Gate(), owned(1)).HandOver(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(59 * time.Second)
		f.Begin(f.Gate(), owned(2), lock.Busy)
		time.Sleep(2 * time.Second)
		f.Begin(f.Gate(), owned(2), lock.Settling)
	})
}
