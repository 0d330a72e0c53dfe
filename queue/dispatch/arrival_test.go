package dispatch_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/inbox"
	"oncegate/lock/store/storetest"
	"oncegate/queue/dispatch"
)

func TestFailingEventBlocksOnlyItsObject(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.fails("a/1", rejected)
		r := f.replica()
		r.accept("a/1", "a/2", "a/3")
		f.expectRuns(15*time.Second, "a/1", "a/1")
		r.accept("b/1", "b/2")
		f.expectRuns(20*time.Millisecond, "b/1", "b/2")
		f.respondWith(done)
		if runs := f.expectRuns(time.Minute, "a/1", "a/2", "a/3"); runs[2].at-runs[0].at > 20*time.Millisecond || runs[2].outOfOrder {
			f.Errorf("the runs were delayed or out of order: %v", runs)
		}
	})
}

func TestStuckEventIsOvertaken(t *testing.T) {
	dead := rejected
	dead.GiveUp = true
	for _, end := range []lock.Outcome{dead, serverError} {
		bubble(t, func(f *fixture) {
			f.settings.Schedule.StuckFor, f.policy.OnUnknown = 100*time.Second, lock.HoldUnknown
			f.fails("a/1", end)
			r := f.replica()
			r.accept("a/1", "a/2", "a/3")
			f.expectRuns(99*time.Second, "a/1")
			runs := f.expectRuns(2*time.Second, "a/2", "a/3")
			f.respondWith(done)
			f.must(f.decide(decision.Reopen, "a/1"))
			runs = append(runs, f.expectRuns(time.Second, "a/1")...)
			r.accept("a/4")
			for i, run := range append(runs, f.expectRuns(time.Second, "a/4")...) {
				if run.outOfOrder != (i < 3) {
					f.Errorf("wrong outOfOrder flag: %+v", run)
				}
			}
		})
	}
}

func TestOutageDoesNotCountAsStuck(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Schedule.StuckFor, f.settings.Schedule.MaxTries = time.Second, 2
		f.respondWith(unsent)
		f.replica().accept("a/1", "a/2")
		f.expectRuns(25*time.Second, "a/1", "a/1", "a/1")
	})
}

func TestMarkDoneUnblocksLaterEvents(t *testing.T) {
	bubble(t, func(f *fixture) {
		ids := numbered("a/", 50)
		f.policy.OnUnknown = lock.HoldUnknown
		f.fails(ids[47], serverError)
		f.idle().accept(ids...)
		f.replica()
		f.expectRuns(time.Second, ids[:48]...)
		f.must(f.decide(decision.Done, ids[47]))
		f.expectRuns(6*time.Second, ids[48:]...)
	})
}

func TestDelayedWriteOfSkippedEventIsRejected(t *testing.T) {
	bubble(t, func(f *fixture) {
		var late lock.Change
		f.idle(func(c storetest.Call) storetest.Fault {
			if c.Batch != nil && c.Batch[0].Next.Scope != inbox.QueueScope {
				late = c.Batch[0]
				return storetest.Before
			}
			return storetest.NoFault
		}).offer("a/1")
		r := f.replica()
		r.accept("a/2")
		f.expectRuns(6*time.Second, "a/2")
		if results, err := f.store.Apply(f.Context(), []lock.Change{late}); err != nil || results[0].Applied(late) {
			f.Fatalf("a delayed write stored an event that is no longer in its object's queue (error: %v)", err)
		}
		r.accept("a/1")
		f.expectRuns(time.Second, "a/1")
	})
}

func TestManyUnstoredEventsAreSkippedOnSlowStore(t *testing.T) {
	bubble(t, func(f *fixture) {
		failing := f.idle(func(c storetest.Call) storetest.Fault {
			if c.Batch != nil && c.Batch[0].Next.Scope != inbox.QueueScope {
				return storetest.Before
			}
			return storetest.NoFault
		})
		for _, id := range numbered("a/", 40) {
			failing.offer(id)
		}
		f.idle().accept("a/last")
		f.latency = 350 * time.Millisecond
		f.replica()
		f.expectRuns(10*time.Minute, "a/last")
	})
}

func TestOneObjectIsBounded(t *testing.T) {
	bubble(t, func(f *fixture) {
		r := f.idle()
		r.accept(numbered("a/", inbox.MaxQueued)...)
		if d := r.offer("a/more"); !errors.Is(d.Err, inbox.ErrFull) {
			f.Errorf("verdict %d, %v", d.Verdict, d.Err)
		}
		r.accept("a/0000", "b/1")
		f.must(f.decide(decision.Discard, "a/0000"))
		r.accept("a/more") // the capacity is available before any worker has run
	})
}

// Events must take effect once and in order, although store calls are lost or delayed and
// the app rejects a quarter of the attempts. Senders retry until they are acknowledged.
func TestOrderUnderFaults(t *testing.T) {
	for seed := range uint64(8) {
		bubble(t, func(f *fixture) {
			f.settings.Schedule.Backoff, f.policy.Lease = []time.Duration{time.Second}, time.Minute
			effects := map[byte][]string{}
			f.setApp(func(id string) lock.Outcome {
				f.mu.Lock()
				defer f.mu.Unlock()
				if rand.N(4) == 0 {
					return rejected
				}
				effects[id[0]] = append(effects[id[0]], id)
				return done
			})
			replicas := []*replica{f.replica(storetest.Seeded(seed, 0.3)), f.replica(storetest.Seeded(^seed, 0.3))}
			var senders sync.WaitGroup
			for _, object := range "abcabc" {
				senders.Go(func() {
					for _, id := range numbered(fmt.Sprintf("%c/", object), 10) {
						for v := lock.Busy; v != lock.Accepted && v != lock.Replay; time.Sleep(rand.N(30 * time.Millisecond)) {
							v = replicas[rand.N(2)].offer(id).Verdict
						}
					}
				})
			}
			senders.Wait()
			for left := (lock.Backlogs{"": {}}); len(left) > 0 && time.Since(f.start) < time.Hour; f.after(5 * time.Second) {
				left, _ = f.store.Backlogs(f.Context(), "shop")
			}
			for _, object := range []byte("abc") {
				if !slices.Equal(effects[object], numbered(fmt.Sprintf("%c/", object), 10)) {
					f.Errorf("seed %d: %v", seed, effects[object])
				}
			}
		})
	}
}

func TestPauseAndOutagePreserveOrder(t *testing.T) {
	for _, c := range []struct {
		paused, madeDue bool
		second          string
	}{{true, false, "a/2"}, {true, true, "a/2"}, {false, false, "a/2"}, {true, false, "a/2" + elsewhere}, {false, false, "a/2" + elsewhere}} {
		bubble(t, func(f *fixture) {
			f.settings.Schedule.StuckFor = 30 * time.Second
			f.respondWith(rejected)
			f.replica().accept("a/1", c.second)
			f.expectRuns(time.Second, "a/1")
			f.set(dispatch.Pause, c.paused)
			f.respondWith(unsent)
			runs := f.after(time.Minute)
			f.respondWith(done)
			if c.madeDue {
				f.must(f.decide(decision.Due, "a/1"))
			}
			f.set(dispatch.Pause, false)
			runs = append(runs, f.after(15*time.Second)...)
			if slices.ContainsFunc(runs, func(r run) bool { return r.outOfOrder }) {
				f.Errorf("%+v: runs = %v, want none out of order", c, runs)
			}
			f.expectState(c.second, lock.StateDone)
		})
	}
}

func TestWaitingForObjectLockDoesNotCountAsTry(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Schedule.StuckFor = 30 * time.Second
		f.respondWith(rejected)
		f.replica().accept("a/1", "a/2")
		f.expectRuns(time.Second, "a/1")
		f.fails("a/1", lock.Outcome{State: lock.StateReleased, Cause: lock.CauseWaiting})
		f.after(time.Minute)
		f.expectState("a/2", lock.StateAccepted)
	})
}

func TestConstantlyRetriedEventIsOvertaken(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Schedule = inbox.Retries{Backoff: []time.Duration{time.Millisecond}, StuckFor: 5 * time.Second}
		f.latency = 10 * time.Millisecond
		f.fails("a/1", rejected)
		f.replica().accept("a/1", "a/2")
		f.after(15 * time.Second)
		f.expectState("a/2", lock.StateDone)
	})
}

func TestDiscardUnblocksLaterEvents(t *testing.T) {
	bubble(t, func(f *fixture) {
		ids := numbered("a/", 50)
		f.idle().accept(ids...)
		for _, id := range ids[:49] {
			f.must(f.decide(decision.Discard, id))
		}
		f.replica()
		f.expectRuns(6*time.Second, ids[49])
	})
}
