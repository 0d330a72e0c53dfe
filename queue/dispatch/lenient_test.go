package dispatch_test

import (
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

// lenientBubble is like bubble, but events join lenient queues.
func lenientBubble(t *testing.T, test func(f *fixture)) {
	bubble(t, func(f *fixture) {
		f.route = "stripe"
		test(f)
	})
}

func (f *fixture) queues() []lock.Record {
	f.Helper()
	queues, err := f.store.List(f.Context(), lock.Filter{Namespace: "shop", Scope: inbox.QueueScope}, lock.Cursor{}, 10)
	f.must(err)
	return queues
}

// failWrites returns a plan that injects a fault into every write to a scope.
func failWrites(scope string, fault storetest.Fault) func(storetest.Call) storetest.Fault {
	return func(c storetest.Call) storetest.Fault {
		if c.Batch != nil && c.Batch[0].Next.Scope == scope {
			return fault
		}
		return storetest.NoFault
	}
}

func TestFirstAttemptsRunInOrderDespiteDuplicates(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		f.settings.Delay = delay
		replicas := []*replica{f.replica(), f.replica(), f.replica()}
		ids := numbered("a/", 20)
		for i, id := range ids {
			replicas[i%3].accept(id, ids[i/2])
		}
		f.expectRuns(delay - time.Second)
		f.expectRuns(15*time.Second, ids...)
	})
}

// Store calls are lost or delayed, and the app rejects a quarter of the attempts.
func TestFirstAttemptsRunInOrderUnderFaults(t *testing.T) {
	for seed := range uint64(8) {
		lenientBubble(t, func(f *fixture) {
			f.settings.Schedule.Backoff = []time.Duration{time.Second}
			f.policy.Lease = time.Minute
			f.setApp(func(string) lock.Outcome { return []lock.Outcome{rejected, done, done, done}[rand.N(4)] })
			replicas := []*replica{f.replica(storetest.Seeded(seed, 0.3)), f.replica(storetest.Seeded(^seed, 0.3))}
			ids := numbered("a/", 30)
			var queued []string
			for _, id := range ids {
				d := lock.Decision{Verdict: lock.Busy}
				for d.Verdict != lock.Accepted && d.Verdict != lock.Replay {
					d = replicas[rand.N(2)].offer(id)
				}
				if !d.Record.Schedule.Queue.IsZero() {
					queued = append(queued, id)
				}
			}
			var first []string
			for _, run := range f.after(5 * time.Minute) {
				if slices.Contains(queued, run.id) && !slices.Contains(first, run.id) {
					first = append(first, run.id)
				}
			}
			if len(first) < 2 || !slices.Equal(first, queued) {
				f.Errorf("seed %d: first attempts = %v, want %v", seed, first, queued)
			}
			for _, id := range ids {
				f.expectState(id, lock.StateDone)
			}
		})
	}
}

func TestFailedEventLosesItsPlace(t *testing.T) {
	dead := rejected
	dead.GiveUp = true
	refused := unsent
	refused.Responded = true
	for name, end := range map[string]lock.Outcome{"failed": rejected, "held": serverError, "dead": dead, "refused": refused} {
		start := func(f *fixture) *replica {
			f.policy.OnUnknown = lock.HoldUnknown
			f.fails("a/1", end)
			return f.replica()
		}
		t.Run(name+" while another waits", func(t *testing.T) {
			lenientBubble(t, func(f *fixture) {
				start(f).accept("a/1", "a/2")
				if runs := f.expectRuns(20*time.Millisecond, "a/1", "a/2"); runs[1].outOfOrder {
					f.Error("a/2 is marked as out of order")
				}
			})
		})
		t.Run(name+" before another arrives", func(t *testing.T) {
			lenientBubble(t, func(f *fixture) {
				r := start(f)
				r.accept("a/1")
				f.expectRuns(time.Second, "a/1")
				r.accept("a/2")
				f.expectRuns(0, "a/2")
			})
		})
		t.Run(name+" and leaves no queue behind", func(t *testing.T) {
			lenientBubble(t, func(f *fixture) {
				start(f).accept("a/1")
				f.after(2 * time.Minute)
				if n := len(f.queues()); n != 0 {
					f.Errorf("the store has %d queues, want none", n)
				}
			})
		})
	}
}

func TestRetryDoesNotWaitForLaterEvents(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		f.settings.Delay = delay
		f.fails("a/1", rejected)
		r := f.replica()
		r.accept("a/1")
		f.expectRuns(delay+time.Second, "a/1")
		r.accept("a/2")
		if runs := f.expectRuns(12*time.Second, "a/1"); runs[0].outOfOrder {
			f.Error("the retry is marked as out of order")
		}
	})
}

func TestEventThatWasNeverSentKeepsItsPlace(t *testing.T) {
	for _, cause := range []lock.Cause{lock.CauseUnsent, lock.CauseWaiting} {
		lenientBubble(t, func(f *fixture) {
			f.fails("a/1", lock.Outcome{State: lock.StateReleased, Cause: cause})
			f.replica().accept("a/1", "a/2")
			f.expectRuns(400*time.Millisecond, "a/1")
			f.respondWith(done)
			f.expectRuns(15*time.Second, "a/1", "a/2")
		})
	}
}

func TestUndeliverableEventLosesItsPlace(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		r := f.idle()
		r.accept("a/1", "a/2")
		events := inbox.New(r.gate)
		policy := inbox.NewPolicy(&f.policy, f.settings.Schedule)
		_, err := events.Prepare(f.Context(), &lock.Record{Key: key("a/2")}, policy) // blocks a/2
		f.must(err)
		f.must(events.Undeliverable(&inbox.DueEvent{Record: f.record("a/1")}, policy, lock.CauseUnverified))
		r.Start()
		f.expectRuns(time.Second, "a/2")
	})
}

func TestEventsThatAnOperatorEndedDelayNothing(t *testing.T) {
	for _, verb := range []decision.Verb{decision.Drop, decision.Discard, decision.Done} {
		lenientBubble(t, func(f *fixture) {
			r := f.idle()
			for _, id := range numbered("a/", 50) {
				r.accept(id)
				f.must(f.decide(verb, id))
			}
			f.replica().accept("a/new")
			f.expectRuns(0, "a/new")
		})
	}
}

func TestEventsThatWereNeverStoredDelayNothing(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		crashing := f.idle(failWrites("stripe", storetest.Before))
		for _, id := range numbered("a/", 50) {
			if d := crashing.offer(id); d.Verdict != lock.Unavailable {
				f.Fatalf("verdict = %d, want Unavailable", d.Verdict)
			}
		}
		r := f.replica()
		r.accept("a/new")
		f.expectRuns(time.Second, "a/new")
		r.accept("a/0000")
		f.expectRuns(0, "a/0000")
	})
}

func TestRoutesDoNotShareLenientQueues(t *testing.T) {
	for _, other := range []string{"another", ""} {
		lenientBubble(t, func(f *fixture) {
			r := f.replica()
			f.settings.Delay = delay
			r.accept("a/1")
			f.settings.Delay = 0
			f.route = other
			r.accept("a/2")
			f.expectRuns(0, "a/2")
		})
	}
}

func TestRouteDoesNotWaitForItsFormerScope(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		f.set(dispatch.Pause, true)
		f.replica().accept("a/1", "a/2"+elsewhere)
		f.expectRuns(time.Second, "a/2"+elsewhere)
	})
}

func TestOneWorkerKeepsTheOrderBetweenObjects(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		f.settings.Concurrency = 1
		r := f.idle()
		var ids []string
		for i := range 30 {
			ids = append(ids, fmt.Sprintf("%d/%d", i%10, i))
			r.accept(ids[i])
			time.Sleep(time.Millisecond)
		}
		f.replica()
		f.expectRuns(5*time.Second, ids...)
	})
}

// expectStored offers a new event, and checks that it is stored and not taken for a duplicate.
func (r *replica) expectStored(id string) {
	r.fixture.Helper()
	if d := r.offer(id); d.Verdict != lock.Accepted || d.Stored != 1 {
		r.fixture.Errorf("%s: verdict %d with %d stored (%v), want Accepted with 1", id, d.Verdict, d.Stored, d.Err)
	}
}

func TestLenientQueueRejectsNothing(t *testing.T) {
	for name, prepare := range map[string]func(f *fixture) *replica{
		"the queue is full": func(f *fixture) *replica {
			f.settings.Delay = delay
			f.idle().accept(numbered("a/", inbox.MaxQueued)...)
			f.settings.Delay = 0
			return f.idle()
		},
		"the queue cannot be written": func(f *fixture) *replica {
			return f.idle(failWrites(inbox.QueueScope, storetest.Before))
		},
		"the replies to its writes are lost": func(f *fixture) *replica {
			return f.idle(failWrites(inbox.QueueScope, storetest.After))
		},
		"the store is slow": func(f *fixture) *replica {
			f.latency = lock.DefaultStoreTimeout * 4 / 10
			return f.idle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			lenientBubble(t, func(f *fixture) {
				prepare(f).expectStored("a/new")
				f.latency = 0
				f.replica()
				f.expectRuns(time.Second, "a/new")
			})
		})
	}
}

func TestBurstForOneObjectIsStored(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		f.latency = 10 * time.Millisecond
		replicas := []*replica{f.replica(), f.replica()}
		ids := numbered("a/", 300)
		var senders sync.WaitGroup
		for i, id := range ids {
			senders.Go(func() { replicas[i%2].expectStored(id) })
		}
		senders.Wait()
		if runs := f.after(time.Minute); len(runs) != len(ids) {
			f.Errorf("%d events ran, want %d", len(runs), len(ids))
		}
	})
}

func TestDamagedLenientQueueStopsNothing(t *testing.T) {
	lenientBubble(t, func(f *fixture) {
		r := f.idle()
		r.accept("a/1")
		damaged := f.queues()[0]
		damaged.Value = []byte("{")
		_, err := r.gate.Client().Replace(f.Context(), damaged.Version, damaged)
		f.must(err)
		r.Start()
		f.expectRuns(time.Second, "a/1")
		r.expectStored("a/2")
		f.expectRuns(time.Second, "a/2")
	})
}
