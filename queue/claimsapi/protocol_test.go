package claimsapi

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/claims"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/locktest"
	"oncegate/telemetry/outcome"
)

func TestOnce(t *testing.T) {
	eachRenewal(t, func(t *testing.T, r *rig, by claims.Renewal) {
		a, b := r.replica().client(), r.replica().client()
		expect(t, b.Peek, claims.PeekRequest{Scope: "jobs", Key: "k"}, claims.Free)
		a.settle(a.begin(job("jobs", by), claims.Run), claims.EndReleased, claims.Stands)
		run := a.begin(job("jobs", by), claims.Run)
		if busy := b.begin(job("jobs", by), claims.Busy); busy.Holder != "web-1" || busy.RetryAfter == 0 || busy.Attempt != 2 {
			t.Errorf("%+v", busy)
		}
		a.settle(run, claims.EndDone, claims.Stands)
		b.settle(run, claims.EndDone, claims.Stands)
		b.settle(run, claims.EndReleased, claims.Lost)
		b.renew(run, by, claims.Lost)
		if done := b.begin(job("jobs", by), claims.Done); done.Answer != "receipt" {
			t.Errorf("%+v", done)
		}
		if want := []outcome.Result{outcome.Failed, outcome.Busy, outcome.Fresh, outcome.Replay}; !slices.Equal(r.results, want) {
			t.Errorf("recorded %v, want %v", r.results, want)
		}
		b.begin(job("pay", by), claims.Run)
	})
}

// A scope that was a queue's may have messages that are parked, or dead.
func TestEventOfTheInboxIsHeld(t *testing.T) {
	for name, o := range map[string]lock.AcceptOptions{"parked": {}, "dead": {Dead: lock.ReasonUnreadable}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.replica()
				stored := p.o.Gate.Accept(t.Context(), &lock.Request{
					Items:  []lock.Item{{Key: lock.KeyOf(r.config.Namespace, "jobs", "k"), Text: "k"}},
					Policy: &lock.Policy{Retention: time.Hour}, Request: func() []byte { return []byte("message") },
				}, o)
				if stored.Stored != 1 {
					t.Fatalf("%+v", stored)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second) // a call without a reply is repeated
				defer cancel()
				c := p.client()
				if got, err := c.Peek(ctx, claims.PeekRequest{Scope: "jobs", Key: "k"}); got.Result != claims.Held || got.RetryAfter == 0 {
					t.Errorf("peek: %+v, %v", got, err)
				}
				if got, err := c.Begin(ctx, job("jobs", claims.ByClient)); got.Result != claims.Held || got.RetryAfter == 0 {
					t.Errorf("begin: %+v, %v", got, err)
				}
			})
		})
	}
}

func TestSameTokenGetsTheSameRun(t *testing.T) {
	eachRenewal(t, func(t *testing.T, r *rig, by claims.Renewal) {
		b, p := job("pay", by), r.replica()
		b.Token = "the-token-of-one-try"
		first := p.client()
		run := first.begin(b, claims.Run)
		first.Close()
		synctest.Wait()
		for _, c := range []client{p.client(), p.client(), r.replica().client()} {
			if again := c.begin(b, claims.Run); again.Attempt != 1 || again.SecondRun {
				t.Errorf("%+v", again)
			}
		}
		p.client().settle(run, claims.EndDone, claims.Stands)
		p.client().begin(b, claims.Done)
	})
}

func TestSameTokenDoesNotWaitForItsOwnEnding(t *testing.T) {
	for _, scope := range []string{"jobs", "pay"} {
		bubble(t, func(t *testing.T, r *rig) {
			var readOnly atomic.Bool
			c := r.flakyReplica(func(call locktest.Call) locktest.Fault {
				if call.Batch != nil && readOnly.Load() {
					return locktest.Before
				}
				return locktest.NoFault
			}).client()
			b := job(scope, claims.ByConnection)
			b.Token = "the-token-of-one-try"
			c.begin(b, claims.Run)
			readOnly.Store(true)
			c.Close()
			time.Sleep(2 * r.config.StoreTimeout)
			time.AfterFunc(time.Second, func() { readOnly.Store(false) })
			time.Sleep(c.begin(b, claims.Unavailable).RetryAfter.Duration())
			if again := c.begin(b, claims.Run); again.Attempt != 1 || again.SecondRun {
				t.Errorf("%s: %+v", scope, again)
			}
		})
	}
}

func TestRepeatedBeginWaitsForWhatIsLeft(t *testing.T) {
	for _, c := range []struct {
		wait      *claims.Seconds
		cut, want time.Duration
	}{
		{new(claims.Seconds(120)), time.Minute, 2 * time.Minute},
		{nil, 3 * time.Second, 3 * time.Second},
		{nil, time.Millisecond, 4 * time.Second}, // the scope's
	} {
		bubble(t, func(t *testing.T, r *rig) {
			b, start := job("jobs", claims.ByConnection), time.Now()
			r.replica().client().begin(b, claims.Run)
			b.Wait = c.wait
			replies, err := r.restarted(c.cut, true).BeginAll(t.Context(), []claims.BeginRequest{b})
			if took := time.Since(start); err != nil || replies[0].Result != claims.Busy || took.Round(time.Second) != c.want {
				t.Errorf("cut after %s: %+v, %v after %s", c.cut, replies, err, took)
			}
		})
	}
}

func TestLateSidecarCostsNoWait(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		b, late, up := job("jobs", claims.ByConnection), r.replica(), time.Now().Add(2*time.Second)
		r.replica().client().begin(b, claims.Run)
		c := late.client()
		c.Dial = func(ctx context.Context) (net.Conn, error) {
			if time.Now().Before(up) {
				return nil, syscall.ECONNREFUSED
			}
			return late.dial(ctx)
		}
		c.begin(b, claims.Busy)
		if time.Since(up) < 4*time.Second {
			t.Errorf("it waited %s of the scope's 4", time.Since(up))
		}
	})
}

func TestGraceIsNoTimeToWork(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		b, c := job("jobs", claims.ByConnection), r.replica().client()
		b.AppLimit = 10
		run := c.begin(b, claims.Run)
		for left := b.AppLimit - 3; left > 0; left -= 3 {
			c.Close()
			time.Sleep(3 * time.Second)
			if got := expect(t, c.Renew, claims.RenewRequest{Handle: run.Handle, Renew: b.Renew}, claims.Stands); got.MayRunFor != left {
				t.Errorf("it may run for %v seconds, want %v", got.MayRunFor, left)
			}
		}
		c.Close()
		time.Sleep(3 * time.Second)
		c.renew(run, b.Renew, claims.Lost)
		c.settle(run, claims.EndDone, claims.Stands)
	})
}

func TestConnectionKeepsTheClaim(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a, b := r.replica().client(), r.replica().client()
		run := a.begin(job("jobs", claims.ByConnection), claims.Run)
		time.Sleep(2 * time.Minute)
		b.begin(job("jobs", ""), claims.Busy)
		a.Close()
		r.wantState("jobs", lock.StateUnknown, lock.ReasonBroken)
		b.begin(job("jobs", ""), claims.Settling)

		b.renew(run, claims.ByConnection, claims.Stands)
		time.Sleep(2 * time.Minute)
		a.begin(job("jobs", ""), claims.Busy)
		time.Sleep(time.Minute)
		r.wantState("jobs", lock.StateUnknown, lock.ReasonTimeout)
		b.renew(run, claims.ByConnection, claims.Lost)
		second := a.begin(job("jobs", ""), claims.Run)
		if !second.SecondRun {
			t.Error("no second run was announced")
		}
		a.settle(second, claims.EndReleased, claims.Stands)
		b.settle(run, claims.EndDone, claims.Late)
	})
}

func TestHoldEndsWhenItIsSettledElsewhere(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a, b := r.replica().client(), r.replica().client()
		b.settle(a.begin(job("jobs", claims.ByConnection), claims.Run), claims.EndReleased, claims.Stands)
		time.Sleep(20 * time.Second)
		a.begin(job("jobs", ""), claims.Run)
	})
}

func TestSilentClientLosesItsLease(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a, b := r.replica().client(), r.replica().client()
		run := a.begin(job("pay", claims.ByClient), claims.Run)
		time.Sleep(20 * time.Second)
		b.renew(run, claims.ByClient, claims.Stands)
		time.Sleep(20 * time.Second)
		a.begin(job("pay", ""), claims.Busy)
		time.Sleep(20 * time.Second)
		a.begin(job("pay", ""), claims.Held)
		a.settle(run, claims.EndDone, claims.Stands)
	})
}

func TestBeginOfAClientThatHasGoneIsUndone(t *testing.T) {
	eachRenewal(t, func(t *testing.T, r *rig, by claims.Renewal) {
		r.beginAndLeave(job("pay", by))
		r.wantState("pay", lock.StateReleased, lock.ReasonUnsent)
	})
}

func TestOldCopyOfABeginFreesNothing(t *testing.T) {
	eachRenewal(t, func(t *testing.T, r *rig, by claims.Renewal) {
		b, c := job("pay", by), r.replica().client()
		b.Token = "the-token-of-one-try"
		run := c.begin(b, claims.Run)
		r.beginAndLeave(b)
		r.replica().client().begin(job("pay", by), claims.Busy)
		c.Settle(t.Context(), claims.SettleRequest{Handle: run.Handle, Ending: claims.EndDone})
		time.Sleep(time.Minute) // a hold was fenced by the copy, and its proof is a late one
		r.wantState("pay", lock.StateDone, lock.ReasonAnswered)
	})
}

// beginAndLeave has a begin served, on a replica of its own, when its client has gone.
func (r *rig) beginAndLeave(b claims.BeginRequest) {
	r.away.Store(true)
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
	defer cancel()
	r.replica().client().Begin(ctx, b)
	synctest.Wait()
	r.away.Store(false)
	time.Sleep(time.Second)
}

func TestRestartWaitsForNoJobAndPutsNoneInDoubt(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		old := r.replica()
		run := old.client().begin(job("pay", claims.ByConnection), claims.Run)
		old.stop()
		time.Sleep(4 * time.Minute)
		c := r.replica().client()
		c.begin(job("pay", ""), claims.Busy)
		c.settle(run, claims.EndDone, claims.Stands)
	})
}

func TestStoreAwayForLongerThanEveryLimit(t *testing.T) {
	for _, work := range []time.Duration{time.Minute, 6 * time.Minute} {
		eachRenewal(t, func(t *testing.T, r *rig, by claims.Renewal) {
			a, b := r.replica().client(), r.replica().client()
			run := a.begin(job("jobs", by), claims.Run)
			r.away.Store(true)
			time.Sleep(work)
			a.settle(run, claims.EndDone, claims.Pending)
			a.settle(run, claims.EndDone, claims.Pending)
			b.begin(job("jobs", by), claims.Unavailable)
			time.Sleep(7*time.Minute - work)
			r.away.Store(false)
			waiting := job("jobs", by)
			waiting.Wait = new(claims.Seconds(60))
			b.begin(waiting, claims.Done)
		})
	}
}

func TestProofOnAnotherReplicaIsWaitedFor(t *testing.T) {
	for _, c := range []struct {
		name          string
		before, after bool // the store went away, the connection ends
		idle          bool // the replica that is asked has not noticed the outage
	}{
		{name: "timeout", idle: true},
		{name: "broken in the outage", after: true, idle: true},
		{name: "broken before it", before: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				slow := r.replica()
				a, b, other := r.replica().client(), slow.client(), r.replica().client()
				b.begin(job("pay", ""), claims.Run)
				other.begin(job("pay", ""), claims.Busy)
				run := a.begin(job("jobs", claims.ByConnection), claims.Run)
				if c.before {
					a.Close()
					r.wantState("jobs", lock.StateUnknown, lock.ReasonBroken)
				}
				r.away.Store(true)
				slow.dead.Store(true)
				b.settle(run, claims.EndDone, claims.Pending)
				if c.after {
					a.Close()
				}
				time.Sleep(7 * time.Minute)
				if !c.idle {
					expect(t, other.Peek, claims.PeekRequest{Scope: "pay", Key: "k"}, claims.Unavailable)
				}
				r.away.Store(false)
				time.AfterFunc(3*time.Second, func() { slow.dead.Store(false) })
				time.Sleep(2 * time.Second)
				waiting := job("jobs", "")
				waiting.Wait = new(claims.Seconds(60))
				other.begin(waiting, claims.Done)
			})
		})
	}
}

func TestOperatorTakesPrecedenceOverALateProof(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.replica().client()
		run := c.begin(job("pay", claims.ByConnection), claims.Run)
		c.Close()
		held := r.record("pay")
		reopen := decision.Decision{Verb: decision.Reopen, Key: held.Key, Version: held.Version, Who: "me", Why: "refunded", Now: true, Retention: time.Hour}
		if err := decision.Decide(t.Context(), r.store, []decision.Decision{reopen})[0].Err; err != nil {
			t.Fatal(err)
		}
		c.settle(run, claims.EndDone, claims.Lost)
		c.begin(job("pay", ""), claims.Run)
	})
}

func TestItemsAreAnsweredApart(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.replica().client()
		items := make([]claims.BeginRequest, claims.MaxItems)
		for i := range items {
			items[i] = claims.BeginRequest{Scope: "jobs", Key: strconv.Itoa(i), Payload: strings.Repeat("a", 64), Wait: new(claims.Seconds(20))}
		}
		c.begin(items[0], claims.Run)
		c.begin(items[1], claims.Run)
		items[1].Payload, items[2].Key, items[3].Scope = strings.Repeat("b", 64), "", "stripe"
		start := time.Now()
		replies, err := c.BeginAll(t.Context(), items)
		if err != nil || time.Since(start) > time.Second {
			t.Fatalf("after %s: %v", time.Since(start), err)
		}
		for i, want := range []claims.Result{claims.Busy, claims.Mismatch, claims.Invalid, claims.Forbidden, claims.Run} {
			if replies[i].Result != want {
				t.Errorf("item %d: %+v, want %s", i, replies[i], want)
			}
		}
		large := claims.SettleRequest{Handle: replies[99].Handle, Ending: claims.EndDone, Answer: strings.Repeat("x", claims.MaxAnswer+1)}
		settled, err := c.SettleAll(t.Context(), []claims.SettleRequest{{Ending: claims.EndDone}, large})
		if err != nil || settled[0].Result != claims.Invalid || !c.begin(items[99], claims.Done).AnswerDropped {
			t.Errorf("%+v, %v", settled, err)
		}
	})
}

func TestLargeAnswersKeepNobodyFromSettling(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, huge := r.replica().client(), strings.Repeat("é", claims.MaxBody)
		run := c.begin(job("pay", ""), claims.Run)
		expect(t, c.Settle, claims.SettleRequest{Handle: run.Handle, Ending: claims.EndDone, Answer: huge, Detail: huge}, claims.Stands)
		if !c.begin(job("pay", ""), claims.Done).AnswerDropped {
			t.Error("a part of the answer was kept")
		}
		answers := append(slices.Repeat([]string{huge[:claims.MaxAnswer]}, 20), huge)
		var items []claims.SettleRequest
		for i, answer := range answers {
			run := c.begin(claims.BeginRequest{Scope: "jobs", Key: strconv.Itoa(i)}, claims.Run)
			items = append(items, claims.SettleRequest{Handle: run.Handle, Ending: claims.EndDone, Answer: answer})
		}
		if settled, err := c.SettleAll(t.Context(), items); err != nil || len(settled) != len(items) {
			t.Fatalf("%+v, %v", settled, err)
		}
		for i, answer := range answers {
			if done := c.begin(claims.BeginRequest{Scope: "jobs", Key: strconv.Itoa(i)}, claims.Done); (done.Answer == answer) == (answer == huge) {
				t.Errorf("item %d has an answer of %d bytes", i, len(done.Answer))
			}
		}
	})
}

func TestStatusSaysHowLongAValueIsKept(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.config = load(t, scopes+"  jobs/Enrol: {value: id, for: 1m}"+tokens)
		status, err := r.replica().client().Status(t.Context())
		if err != nil || status.Scopes["jobs/Enrol"].For != 60 || status.Scopes["jobs"].For != 0 {
			t.Errorf("%+v, %v", status, err)
		}
	})
}

func TestOverloadAndPauseKeepNobodyFromSettling(t *testing.T) {
	for setting, want := range map[string]claims.Result{"max_in_flight: 1": claims.Overload, "claims_paused: true": claims.Unavailable} {
		bubble(t, func(t *testing.T, r *rig) {
			p := r.replica()
			c := p.client()
			run := c.begin(job("pay", claims.ByConnection), claims.Run)
			if err := p.Reload(load(t, scopes+tokens+setting)); err != nil {
				t.Fatal(err)
			}
			c.begin(job("jobs", ""), want)
			if status, err := c.Status(t.Context()); err != nil || status.Ready != (want == claims.Overload) {
				t.Errorf("%s: %+v, %v", setting, status, err)
			}
			c.settle(run, claims.EndDone, claims.Stands)
		})
	}
}
