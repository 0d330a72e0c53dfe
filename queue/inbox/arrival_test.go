package inbox_test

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
	"oncegate/lock/locktest"
	"oncegate/queue/inbox"
)

func TestFailingHeadHoldsBackItsObjectAlone(t *testing.T) {
	bubble(t, func(r *rig) {
		r.fails("a/1", refused)
		p := r.replica()
		p.accept("a/1", "a/2", "a/3")
		r.sees(15*time.Second, "a/1", "a/1")
		p.accept("b/1", "b/2")
		r.sees(20*time.Millisecond, "b/1", "b/2")
		r.answers(done)
		if runs := r.sees(time.Minute, "a/1", "a/2", "a/3"); runs[2].at-runs[0].at > 20*time.Millisecond || runs[2].outOfOrder {
			r.Errorf("%v", runs)
		}
	})
}

func TestStuckHeadIsOvertaken(t *testing.T) {
	dead := refused
	dead.GiveUp = true
	for _, ending := range []lock.Ending{dead, fiveOO} {
		bubble(t, func(r *rig) {
			r.settings.Schedule.StuckFor, r.policy.OnUnknown = 100*time.Second, lock.HoldUnknown
			r.fails("a/1", ending)
			p := r.replica()
			p.accept("a/1", "a/2", "a/3")
			r.sees(99*time.Second, "a/1")
			runs := r.sees(2*time.Second, "a/2", "a/3")
			r.answers(done)
			r.must(r.decide(decision.Reopen, "a/1"))
			runs = append(runs, r.sees(time.Second, "a/1")...)
			p.accept("a/4")
			for i, run := range append(runs, r.sees(time.Second, "a/4")...) {
				if run.outOfOrder != (i < 3) {
					r.Errorf("%+v", run)
				}
			}
		})
	}
}

func TestOutageIsNotStuck(t *testing.T) {
	bubble(t, func(r *rig) {
		r.settings.Schedule.StuckFor, r.settings.Schedule.MaxTries = time.Second, 2
		r.answers(unsent)
		r.replica().accept("a/1", "a/2")
		r.sees(25*time.Second, "a/1", "a/1", "a/1")
	})
}

func TestHeadThatAnotherEnds(t *testing.T) {
	bubble(t, func(r *rig) {
		ids := numbered("a/", 50)
		r.policy.OnUnknown = lock.HoldUnknown
		r.fails(ids[47], fiveOO)
		r.idle().accept(ids...)
		r.replica()
		r.sees(time.Second, ids[:48]...)
		r.must(r.decide(decision.Done, ids[47]))
		r.sees(6*time.Second, ids[48:]...)
	})
}

func TestDelayInAQueue(t *testing.T) {
	bubble(t, func(r *rig) {
		p := r.replica()
		p.offer("a/1", 3*time.Second)
		p.offer("a/2", 20*time.Second)
		p.accept("a/3")
		r.sees(2900 * time.Millisecond)
		r.sees(17*time.Second, "a/1")
		r.sees(time.Second, "a/2", "a/3")
	})
}

func TestListedEventThatComesLateIsBarred(t *testing.T) {
	bubble(t, func(r *rig) {
		var late lock.Change
		r.idle(func(c locktest.Call) locktest.Fault {
			if c.Batch != nil && c.Batch[0].Next.Scope != lock.QueueScope {
				late = c.Batch[0]
				return locktest.Before
			}
			return locktest.NoFault
		}).offer("a/1", 0)
		p := r.replica()
		p.accept("a/2")
		r.sees(6*time.Second, "a/2")
		if results, err := r.store.Apply(r.Context(), []lock.Change{late}); err != nil || results[0].Applied(late) {
			r.Fatalf("the write that was under way stands, and no queue lists it; %v", err)
		}
		p.accept("a/1")
		r.sees(time.Second, "a/1")
	})
}

func TestManyListedEventsAreStruckOnASlowStore(t *testing.T) {
	bubble(t, func(r *rig) {
		failing := r.idle(func(c locktest.Call) locktest.Fault {
			if c.Batch != nil && c.Batch[0].Next.Scope != lock.QueueScope {
				return locktest.Before
			}
			return locktest.NoFault
		})
		for _, id := range numbered("a/", 40) {
			failing.offer(id, 0)
		}
		r.idle().accept("a/last")
		r.latency = 350 * time.Millisecond
		r.replica()
		r.sees(10*time.Minute, "a/last")
	})
}

func TestOneObjectIsBounded(t *testing.T) {
	bubble(t, func(r *rig) {
		p := r.idle()
		p.accept(numbered("a/", lock.MaxQueued)...)
		if d := p.offer("a/more", 0); !errors.Is(d.Err, lock.ErrFull) {
			r.Errorf("verdict %d, %v", d.Verdict, d.Err)
		}
		p.accept("a/0000", "b/1")
		r.must(r.decide(decision.Discard, "a/0000"))
		p.accept("a/more") // though no worker has seen that
	})
}

// Senders come until they are acknowledged, to replicas whose calls to the store are lost, or
// arrive late; the app refuses one attempt in four.
func TestOrderUnderFaults(t *testing.T) {
	for seed := range uint64(8) {
		bubble(t, func(r *rig) {
			r.settings.Schedule.Backoff, r.policy.Lease = []time.Duration{time.Second}, time.Minute
			effects := map[byte][]string{}
			r.behaves(func(id string) lock.Ending {
				r.mu.Lock()
				defer r.mu.Unlock()
				if rand.N(4) == 0 {
					return refused
				}
				effects[id[0]] = append(effects[id[0]], id)
				return done
			})
			replicas := []*replica{r.replica(locktest.Seeded(seed, 0.3)), r.replica(locktest.Seeded(^seed, 0.3))}
			var senders sync.WaitGroup
			for _, object := range "abcabc" {
				senders.Go(func() {
					for _, id := range numbered(fmt.Sprintf("%c/", object), 10) {
						for v := lock.Busy; v != lock.Accepted && v != lock.Replay; time.Sleep(rand.N(30 * time.Millisecond)) {
							v = replicas[rand.N(2)].offer(id, 0).Verdict
						}
					}
				})
			}
			senders.Wait()
			for left := (lock.Backlogs{"": {}}); len(left) > 0 && time.Since(r.start) < time.Hour; r.after(5 * time.Second) {
				left, _ = r.store.Backlogs(r.Context(), "shop")
			}
			for _, object := range []byte("abc") {
				if !slices.Equal(effects[object], numbered(fmt.Sprintf("%c/", object), 10)) {
					r.Errorf("seed %d: %v", seed, effects[object])
				}
			}
		})
	}
}

func TestPauseAndOutageBreakNoOrder(t *testing.T) {
	for _, c := range []struct {
		paused, madeDue bool
		second          string
	}{{true, false, "a/2"}, {true, true, "a/2"}, {false, false, "a/2"}, {true, false, "a/2" + elsewhere}, {false, false, "a/2" + elsewhere}} {
		bubble(t, func(r *rig) {
			r.settings.Schedule.StuckFor = 30 * time.Second
			r.answers(refused)
			r.replica().accept("a/1", c.second)
			r.sees(time.Second, "a/1")
			r.set(inbox.Pause, c.paused)
			r.answers(unsent)
			runs := r.after(time.Minute)
			r.answers(done)
			if c.madeDue {
				r.must(r.decide(decision.Due, "a/1"))
			}
			r.set(inbox.Pause, false)
			runs = append(runs, r.after(15*time.Second)...)
			if slices.ContainsFunc(runs, func(r run) bool { return r.outOfOrder }) {
				r.Errorf("%+v: %v", c, runs)
			}
			r.is(c.second, lock.StateDone)
		})
	}
}

func TestWaitForATurnIsNoTry(t *testing.T) {
	bubble(t, func(r *rig) {
		r.settings.Schedule.StuckFor = 30 * time.Second
		r.answers(refused)
		r.replica().accept("a/1", "a/2")
		r.sees(time.Second, "a/1")
		r.fails("a/1", lock.Ending{State: lock.StateReleased, Reason: lock.ReasonWaiting})
		r.after(time.Minute)
		r.is("a/2", lock.StateAccepted)
	})
}

func TestHeadThatIsAlwaysDueIsOvertaken(t *testing.T) {
	bubble(t, func(r *rig) {
		r.settings.Schedule = lock.Schedule{Backoff: []time.Duration{time.Millisecond}, StuckFor: 5 * time.Second}
		r.latency = 10 * time.Millisecond
		r.fails("a/1", refused)
		r.replica().accept("a/1", "a/2")
		r.after(15 * time.Second)
		r.is("a/2", lock.StateDone)
	})
}

func TestQueueThatAnOperatorClears(t *testing.T) {
	bubble(t, func(r *rig) {
		ids := numbered("a/", 50)
		r.idle().accept(ids...)
		for _, id := range ids[:49] {
			r.must(r.decide(decision.Discard, id))
		}
		r.replica()
		r.sees(6*time.Second, ids[49])
	})
}
