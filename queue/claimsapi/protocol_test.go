package claimsapi

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/inbox"
	"oncegate/lock/store/storetest"
	"oncegate/queue/claimsapi/wire"
	"oncegate/telemetry/outcome"
)

func TestOnce(t *testing.T) {
	eachRenewal(t, func(t *testing.T, f *fixture, by wire.Renewal) {
		a, b := f.replica().client(), f.replica().client()
		expect(t, b.Peek, wire.PeekRequest{Scope: "jobs", Key: "k"}, wire.Free)
		a.settle(a.begin(job("jobs", by), wire.Run), wire.OutcomeReleased, wire.Saved)
		run := a.begin(job("jobs", by), wire.Run)
		busy := b.begin(job("jobs", by), wire.Busy)
		if busy.Holder != "web-1" {
			t.Errorf("Holder = %q, want %q", busy.Holder, "web-1")
		}
		if busy.RetryAfter == 0 {
			t.Error("RetryAfter = 0, want a delay")
		}
		if busy.Attempt != 2 {
			t.Errorf("Attempt = %v, want 2", busy.Attempt)
		}
		a.settle(run, wire.OutcomeDone, wire.Saved)
		b.settle(run, wire.OutcomeDone, wire.Saved)
		b.settle(run, wire.OutcomeReleased, wire.Lost)
		b.renew(run, by, wire.Lost)
		if done := b.begin(job("jobs", by), wire.Done); done.Response != "receipt" {
			t.Errorf("unexpected reply %+v", done)
		}
		if want := []outcome.Result{outcome.Failed, outcome.Busy, outcome.Fresh, outcome.Replay}; !slices.Equal(f.results, want) {
			t.Errorf("recorded %v, want %v", f.results, want)
		}
		b.begin(job("pay", by), wire.Run)
	})
}

// A scope that used to be a broker queue may still have messages in the inbox. The claims
// API must report their keys as held.
func TestInboxEventIsHeld(t *testing.T) {
	for name, o := range map[string]inbox.AcceptOptions{"parked": {}, "dead": {Dead: lock.CauseUnreadable}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, f *fixture) {
				r := f.replica()
				stored := inbox.New(r.o.Gate).Accept(t.Context(), &lock.Request{
					Items:  []lock.Item{{Key: lock.KeyOf(f.config.Namespace, "jobs", "k"), Text: "k"}},
					Policy: &lock.Policy{Retention: time.Hour}, Request: func() []byte { return []byte("message") },
				}, o)
				if stored.Stored != 1 {
					t.Fatalf("Accept = %+v, want one stored event", stored)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second) // the client would retry a failed call forever
				defer cancel()
				c := r.client()
				if got, err := c.Peek(ctx, wire.PeekRequest{Scope: "jobs", Key: "k"}); got.Result != wire.Held || got.RetryAfter == 0 {
					t.Errorf("peek: %+v, %v", got, err)
				}
				if got, err := c.Begin(ctx, job("jobs", wire.ByClient)); got.Result != wire.Held || got.RetryAfter == 0 {
					t.Errorf("begin: %+v, %v", got, err)
				}
			})
		})
	}
}

func TestSameTokenGetsTheSameRun(t *testing.T) {
	eachRenewal(t, func(t *testing.T, f *fixture, by wire.Renewal) {
		b, r := job("pay", by), f.replica()
		b.Token = "the-token-of-one-try"
		first := r.client()
		run := first.begin(b, wire.Run)
		first.Close()
		synctest.Wait()
		for _, c := range []client{r.client(), r.client(), f.replica().client()} {
			if again := c.begin(b, wire.Run); again.Attempt != 1 || again.SecondRun {
				t.Errorf("unexpected reply %+v", again)
			}
		}
		r.client().settle(run, wire.OutcomeDone, wire.Saved)
		r.client().begin(b, wire.Done)
	})
}

func TestSameTokenResumesAfterPendingOutcome(t *testing.T) {
	for _, scope := range []string{"jobs", "pay"} {
		bubble(t, func(t *testing.T, f *fixture) {
			var readOnly atomic.Bool
			c := f.flakyReplica(func(call storetest.Call) storetest.Fault {
				if call.Batch != nil && readOnly.Load() {
					return storetest.Before
				}
				return storetest.NoFault
			}).client()
			b := job(scope, wire.ByConnection)
			b.Token = "the-token-of-one-try"
			c.begin(b, wire.Run)
			readOnly.Store(true)
			c.Close()
			time.Sleep(2 * f.config.StoreTimeout)
			time.AfterFunc(time.Second, func() { readOnly.Store(false) })
			time.Sleep(c.begin(b, wire.Unavailable).RetryAfter.Duration())
			if again := c.begin(b, wire.Run); again.Attempt != 1 || again.SecondRun {
				t.Errorf("%s: reply = %+v, want the first attempt and no second run", scope, again)
			}
		})
	}
}

func TestSameTokenRunsAfterBeginTimesOut(t *testing.T) {
	for name, fault := range map[string]storetest.Fault{"write lost": storetest.Before, "reply lost": storetest.After} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, f *fixture) {
				var failing atomic.Bool
				c := f.flakyReplica(func(storetest.Call) storetest.Fault {
					if failing.Load() {
						return fault
					}
					return storetest.NoFault
				}).client()
				c.begin(job("pay", ""), wire.Run) // cache the handle secret before the outage
				b := job("jobs", wire.ByConnection)
				b.Token = "the-token-of-one-try"
				b.Wait = new(wire.Seconds(0))

				failing.Store(true)
				reply := c.begin(b, wire.Unavailable)
				failing.Store(false)
				time.Sleep(reply.RetryAfter.Duration())

				run := c.begin(b, wire.Run)
				if run.SecondRun {
					t.Error("SecondRun = true, want false")
				}
				c.settle(run, wire.OutcomeDone, wire.Saved)
				f.wantState("jobs", lock.StateDone, lock.CauseResponded)
			})
		})
	}
}

func TestRetryAfterCoversGracePeriodOfNewReplica(t *testing.T) {
	for name, end := range map[string]func(*replica, client){
		"broken":  func(_ *replica, c client) { c.Close() },
		"timeout": func(*replica, client) {},
		"expired": func(r *replica, _ client) { r.kill() },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, f *fixture) {
				b := job("jobs", wire.ByConnection)
				b.Wait = new(wire.Seconds(0))
				old := f.replica()
				holder := old.client()
				holder.begin(b, wire.Run)
				end(old, holder)
				time.Sleep(time.Hour)

				c := f.replica().client()
				pause := c.begin(b, wire.Settling).RetryAfter.Duration()
				if pause > 30*time.Second {
					t.Errorf("RetryAfter = %v, want at most 30s", pause)
				}
				time.Sleep(pause + time.Millisecond) // RetryAfter is rounded down
				c.begin(b, wire.Run)
			})
		})
	}
}

// Busy would tell the client that its whole wait had passed, so it would not call again.
func TestShutdownAsksWaitingClientToRetry(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		b := job("jobs", wire.ByConnection)
		holder := f.replica().client()
		run := holder.begin(b, wire.Run)

		b.Wait = new(wire.Seconds(120))
		old := f.replica()
		var shutdown sync.WaitGroup
		defer shutdown.Wait()
		shutdown.Go(func() {
			time.Sleep(time.Minute)
			old.shutDown()
		})
		old.client().begin(b, wire.Unavailable)

		time.AfterFunc(30*time.Second, func() {
			holder.Settle(t.Context(), wire.SettleRequest{Handle: run.Handle, Outcome: wire.OutcomeReleased})
		})
		f.replica().client().begin(b, wire.Run)
	})
}

func TestRetriedBeginUsesRemainingWait(t *testing.T) {
	for _, c := range []struct {
		wait      *wire.Seconds
		cut, want time.Duration
	}{
		{new(wire.Seconds(120)), time.Minute, 2 * time.Minute},
		{nil, 3 * time.Second, 3 * time.Second},
		{nil, time.Millisecond, 4 * time.Second}, // the scope's default wait
	} {
		bubble(t, func(t *testing.T, f *fixture) {
			b, start := job("jobs", wire.ByConnection), time.Now()
			f.replica().client().begin(b, wire.Run)
			b.Wait = c.wait
			replies, err := f.restarted(c.cut).BeginAll(t.Context(), []wire.BeginRequest{b})
			if err != nil {
				t.Fatalf("disconnected after %s: %v", c.cut, err)
			}
			if replies[0].Result != wire.Busy {
				t.Errorf("disconnected after %s: result = %v, want Busy", c.cut, replies[0].Result)
			}
			if got := time.Since(start).Round(time.Second); got != c.want {
				t.Errorf("disconnected after %s: waited %v, want %v", c.cut, got, c.want)
			}
		})
	}
}

func TestConnectionDelayDoesNotShortenWait(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		b, late, up := job("jobs", wire.ByConnection), f.replica(), time.Now().Add(2*time.Second)
		f.replica().client().begin(b, wire.Run)
		c := late.client()
		c.Dial = func(ctx context.Context) (net.Conn, error) {
			if time.Now().Before(up) {
				return nil, syscall.ECONNREFUSED
			}
			return late.dial(ctx)
		}
		c.begin(b, wire.Busy)
		if time.Since(up) < 4*time.Second {
			t.Errorf("waited %s, want the scope's full 4s", time.Since(up))
		}
	})
}

func TestGracePeriodDoesNotExtendAppLimit(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		b, c := job("jobs", wire.ByConnection), f.replica().client()
		b.AppLimit = 10
		run := c.begin(b, wire.Run)
		for left := b.AppLimit - 3; left > 0; left -= 3 {
			c.Close()
			time.Sleep(3 * time.Second)
			if got := expect(t, c.Renew, wire.RenewRequest{Handle: run.Handle, Renew: b.Renew}, wire.Saved); got.MayRunFor != left {
				t.Errorf("MayRunFor = %v, want %v", got.MayRunFor, left)
			}
		}
		c.Close()
		time.Sleep(3 * time.Second)
		c.renew(run, b.Renew, wire.Lost)
		c.settle(run, wire.OutcomeDone, wire.Saved)
	})
}

func TestConnectionKeepsTheClaim(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		a, b := f.replica().client(), f.replica().client()
		run := a.begin(job("jobs", wire.ByConnection), wire.Run)
		time.Sleep(2 * time.Minute)
		b.begin(job("jobs", ""), wire.Busy)
		a.Close()
		f.wantState("jobs", lock.StateUnknown, lock.CauseBroken)
		b.begin(job("jobs", ""), wire.Settling)

		b.renew(run, wire.ByConnection, wire.Saved)
		time.Sleep(2 * time.Minute)
		a.begin(job("jobs", ""), wire.Busy)
		time.Sleep(time.Minute)
		f.wantState("jobs", lock.StateUnknown, lock.CauseTimeout)
		b.renew(run, wire.ByConnection, wire.Lost)
		second := a.begin(job("jobs", ""), wire.Run)
		if !second.SecondRun {
			t.Error("SecondRun = false, want true")
		}
		a.settle(second, wire.OutcomeReleased, wire.Saved)
		b.settle(run, wire.OutcomeDone, wire.Late)
	})
}

func TestReportsOfOneAttemptHaveTheSameToken(t *testing.T) {
	for name, interrupt := range map[string]func(client, wire.Reply, *replica){
		"after a disconnect":  func(c client, _ wire.Reply, _ *replica) { c.Close() },
		"after the app limit": func(client, wire.Reply, *replica) { time.Sleep(6 * time.Minute) },
		"on two replicas": func(c client, run wire.Reply, r *replica) {
			r.dead.Store(true)
			c.settle(run, wire.OutcomeDone, wire.Pending)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, f *fixture) {
				first := f.replica()
				a, b := first.client(), f.replica().client()
				run := a.begin(job("jobs", wire.ByConnection), wire.Run)
				interrupt(a, run, first)
				synctest.Wait()
				b.settle(run, wire.OutcomeDone, wire.Saved)
				b.settle(b.begin(job("pay", ""), wire.Run), wire.OutcomeDone, wire.Saved)

				f.mu.Lock()
				defer f.mu.Unlock()
				var tokens []lock.Token
				for _, report := range f.runs {
					tokens = append(tokens, report.Token)
				}
				if len(tokens) != 3 || tokens[0] != tokens[1] || tokens[1] == tokens[2] {
					t.Errorf("the reports have the tokens %x, want one twice and then another", tokens)
				}
			})
		})
	}
}

func TestHoldEndsWhenItIsSettledElsewhere(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		a, b := f.replica().client(), f.replica().client()
		b.settle(a.begin(job("jobs", wire.ByConnection), wire.Run), wire.OutcomeReleased, wire.Saved)
		time.Sleep(20 * time.Second)
		a.begin(job("jobs", ""), wire.Run)
	})
}

func TestSilentClientLosesItsLease(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		a, b := f.replica().client(), f.replica().client()
		run := a.begin(job("pay", wire.ByClient), wire.Run)
		time.Sleep(20 * time.Second)
		b.renew(run, wire.ByClient, wire.Saved)
		time.Sleep(20 * time.Second)
		a.begin(job("pay", ""), wire.Busy)
		time.Sleep(20 * time.Second)
		a.begin(job("pay", ""), wire.Held)
		a.settle(run, wire.OutcomeDone, wire.Saved)
	})
}

func TestBeginIsReleasedIfClientDisconnects(t *testing.T) {
	eachRenewal(t, func(t *testing.T, f *fixture, by wire.Renewal) {
		f.beginAndLeave(job("pay", by))
		f.wantState("pay", lock.StateReleased, lock.CauseUnsent)
	})
}

func TestDelayedDuplicateBeginDoesNotReleaseClaim(t *testing.T) {
	eachRenewal(t, func(t *testing.T, f *fixture, by wire.Renewal) {
		b, c := job("pay", by), f.replica().client()
		b.Token = "the-token-of-one-try"
		run := c.begin(b, wire.Run)
		f.beginAndLeave(b)
		f.replica().client().begin(job("pay", by), wire.Busy)
		c.Settle(t.Context(), wire.SettleRequest{Handle: run.Handle, Outcome: wire.OutcomeDone})
		time.Sleep(time.Minute) // the repeated begin fenced the hold, so done is written in the background
		f.wantState("pay", lock.StateDone, lock.CauseResponded)
	})
}

// beginAndLeave sends b to a new replica, and disconnects before the replica can reply.
func (f *fixture) beginAndLeave(b wire.BeginRequest) {
	f.storeDown.Store(true)
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
	defer cancel()
	f.replica().client().Begin(ctx, b)
	synctest.Wait()
	f.storeDown.Store(false)
	time.Sleep(time.Second)
}

func TestRunningJobSurvivesRestart(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		old := f.replica()
		run := old.client().begin(job("pay", wire.ByConnection), wire.Run)
		old.shutDown()
		time.Sleep(4 * time.Minute)
		c := f.replica().client()
		c.begin(job("pay", ""), wire.Busy)
		c.settle(run, wire.OutcomeDone, wire.Saved)
	})
}

func TestOutageLongerThanAppLimit(t *testing.T) {
	for _, work := range []time.Duration{time.Minute, 6 * time.Minute} {
		eachRenewal(t, func(t *testing.T, f *fixture, by wire.Renewal) {
			a, b := f.replica().client(), f.replica().client()
			run := a.begin(job("jobs", by), wire.Run)
			f.storeDown.Store(true)
			time.Sleep(work)
			a.settle(run, wire.OutcomeDone, wire.Pending)
			a.settle(run, wire.OutcomeDone, wire.Pending)
			b.begin(job("jobs", by), wire.Unavailable)
			time.Sleep(7*time.Minute - work)
			f.storeDown.Store(false)
			waiting := job("jobs", by)
			waiting.Wait = new(wire.Seconds(60))
			b.begin(waiting, wire.Done)
		})
	}
}

func TestBeginWaitsForPendingDoneOnAnotherReplica(t *testing.T) {
	for _, c := range []struct {
		name          string
		before, after bool // whether the connection closes before or after the outage starts
		idle          bool // the replica that gets the duplicate has not noticed the outage
	}{
		{name: "timeout", idle: true},
		{name: "disconnect during the outage", after: true, idle: true},
		{name: "disconnect before the outage", before: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, f *fixture) {
				slow := f.replica()
				a, b, other := f.replica().client(), slow.client(), f.replica().client()
				b.begin(job("pay", ""), wire.Run)
				other.begin(job("pay", ""), wire.Busy)
				run := a.begin(job("jobs", wire.ByConnection), wire.Run)
				if c.before {
					a.Close()
					f.wantState("jobs", lock.StateUnknown, lock.CauseBroken)
				}
				f.storeDown.Store(true)
				slow.dead.Store(true)
				b.settle(run, wire.OutcomeDone, wire.Pending)
				if c.after {
					a.Close()
				}
				time.Sleep(7 * time.Minute)
				if !c.idle {
					expect(t, other.Peek, wire.PeekRequest{Scope: "pay", Key: "k"}, wire.Unavailable)
				}
				f.storeDown.Store(false)
				time.AfterFunc(3*time.Second, func() { slow.dead.Store(false) })
				time.Sleep(2 * time.Second)
				waiting := job("jobs", "")
				waiting.Wait = new(wire.Seconds(60))
				other.begin(waiting, wire.Done)
			})
		})
	}
}

func TestOperatorDecisionOverridesLateDone(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		c := f.replica().client()
		run := c.begin(job("pay", wire.ByConnection), wire.Run)
		c.Close()
		held := f.record("pay")
		reopen := decision.Decision{Verb: decision.Reopen, Key: held.Key, Version: held.Version, Who: "me", Why: "refunded", Force: true, Retention: time.Hour}
		if err := decision.Decide(t.Context(), f.store, []decision.Decision{reopen})[0].Err; err != nil {
			t.Fatal(err)
		}
		c.settle(run, wire.OutcomeDone, wire.Lost)
		c.begin(job("pay", ""), wire.Run)
	})
}

func TestArrayItemsGetIndependentResults(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		c := f.replica().client()
		items := make([]wire.BeginRequest, wire.MaxItems)
		for i := range items {
			items[i] = wire.BeginRequest{Scope: "jobs", Key: strconv.Itoa(i), Payload: strings.Repeat("a", 64), Wait: new(wire.Seconds(20))}
		}
		c.begin(items[0], wire.Run)
		c.begin(items[1], wire.Run)
		items[1].Payload, items[2].Key, items[3].Scope = strings.Repeat("b", 64), "", "stripe"
		start := time.Now()
		replies, err := c.BeginAll(t.Context(), items)
		if err != nil || time.Since(start) > time.Second {
			t.Fatalf("after %s: %v", time.Since(start), err)
		}
		for i, want := range []wire.Result{wire.Busy, wire.Mismatch, wire.Invalid, wire.Forbidden, wire.Run} {
			if replies[i].Result != want {
				t.Errorf("item %d: %+v, want %s", i, replies[i], want)
			}
		}
		large := wire.SettleRequest{Handle: replies[99].Handle, Outcome: wire.OutcomeDone, Response: strings.Repeat("x", wire.MaxResponse+1)}
		settled, err := c.SettleAll(t.Context(), []wire.SettleRequest{{Outcome: wire.OutcomeDone}, large})
		if err != nil {
			t.Fatal(err)
		}
		if settled[0].Result != wire.Invalid {
			t.Errorf("result without a handle = %v, want Invalid", settled[0].Result)
		}
		if !c.begin(items[99], wire.Done).ResponseDropped {
			t.Error("the oversized response was not dropped")
		}
	})
}

func TestSettleWithOversizedResponse(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		c, huge := f.replica().client(), strings.Repeat("é", wire.MaxBody)
		run := c.begin(job("pay", ""), wire.Run)
		expect(t, c.Settle, wire.SettleRequest{Handle: run.Handle, Outcome: wire.OutcomeDone, Response: huge, Detail: huge}, wire.Saved)
		if !c.begin(job("pay", ""), wire.Done).ResponseDropped {
			t.Error("a truncated response was stored")
		}
		responses := append(slices.Repeat([]string{huge[:wire.MaxResponse]}, 20), huge)
		var items []wire.SettleRequest
		for i, response := range responses {
			run := c.begin(wire.BeginRequest{Scope: "jobs", Key: strconv.Itoa(i)}, wire.Run)
			items = append(items, wire.SettleRequest{Handle: run.Handle, Outcome: wire.OutcomeDone, Response: response})
		}
		if settled, err := c.SettleAll(t.Context(), items); err != nil || len(settled) != len(items) {
			t.Fatalf("SettleAll returned %d replies, want %d (error: %v)", len(settled), len(items), err)
		}
		for i, response := range responses {
			if done := c.begin(wire.BeginRequest{Scope: "jobs", Key: strconv.Itoa(i)}, wire.Done); (done.Response == response) == (response == huge) {
				t.Errorf("item %d has an unexpected response of %d bytes", i, len(done.Response))
			}
		}
	})
}

func TestStatusReportsUniqueFor(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		f.config = load(t, scopes+"  jobs/Enrol: {unique_by: id, unique_for: 1m}"+tokens)
		status, err := f.replica().client().Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for scope, want := range map[string]wire.Seconds{"jobs/Enrol": 60, "jobs": 0} {
			if got := status.Scopes[scope].For; got != want {
				t.Errorf("%s: For = %v, want %v", scope, got, want)
			}
		}
	})
}

func TestSettleWorksDuringOverload(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		r := f.replica()
		c := r.client()
		run := c.begin(job("pay", wire.ByConnection), wire.Run)
		full := load(t, scopes+tokens)
		full.MaxInFlight = 1
		r.Reload(full)
		c.begin(job("jobs", ""), wire.Overload)
		if status, err := c.Status(t.Context()); err != nil || !status.Ready {
			t.Errorf("Status = %+v, %v; want ready", status, err)
		}
		c.settle(run, wire.OutcomeDone, wire.Saved)
	})
}
