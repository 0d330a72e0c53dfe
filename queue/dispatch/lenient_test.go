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
	"oncegate/lock/locktest"
	"oncegate/queue/dispatch"
)

// lenientBubble is like bubble, but events join lenient queues.
func lenientBubble(t *testing.T, f func(r *fixture)) {
	bubble(t, func(r *fixture) {
		r.route = "stripe"
		f(r)
	})
}

func (r *fixture) queues() []lock.Record {
	r.Helper()
	queues, err := r.store.List(r.Context(), lock.Filter{Namespace: "shop", Scope: inbox.QueueScope}, lock.Cursor{}, 10)
	r.must(err)
	return queues
}

// failWrites returns a plan that injects a fault into every write to a scope.
func failWrites(scope string, fault locktest.Fault) func(locktest.Call) locktest.Fault {
	return func(c locktest.Call) locktest.Fault {
		if c.Batch != nil && c.Batch[0].Next.Scope == scope {
			return fault
		}
		return locktest.NoFault
	}
}

func TestFirstAttemptsRunInOrderDespiteDuplicates(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		r.settings.Delay = delay
		replicas := []*replica{r.replica(), r.replica(), r.replica()}
		ids := numbered("a/", 20)
		for i, id := range ids {
			replicas[i%3].accept(id, ids[i/2])
		}
		r.expectRuns(delay - time.Second)
		r.expectRuns(15*time.Second, ids...)
	})
}

// Store calls are lost or delayed, and the app rejects a quarter of the attempts.
func TestFirstAttemptsRunInOrderUnderFaults(t *testing.T) {
	for seed := range uint64(8) {
		lenientBubble(t, func(r *fixture) {
			r.settings.Schedule.Backoff = []time.Duration{time.Second}
			r.policy.Lease = time.Minute
			r.setApp(func(string) lock.Outcome { return []lock.Outcome{rejected, done, done, done}[rand.N(4)] })
			replicas := []*replica{r.replica(locktest.Seeded(seed, 0.3)), r.replica(locktest.Seeded(^seed, 0.3))}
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
			for _, run := range r.after(5 * time.Minute) {
				if slices.Contains(queued, run.id) && !slices.Contains(first, run.id) {
					first = append(first, run.id)
				}
			}
			if len(first) < 2 || !slices.Equal(first, queued) {
				r.Errorf("seed %d: first attempts = %v, want %v", seed, first, queued)
			}
			for _, id := range ids {
				r.expectState(id, lock.StateDone)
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
		start := func(r *fixture) *replica {
			r.policy.OnUnknown = lock.HoldUnknown
			r.fails("a/1", end)
			return r.replica()
		}
		t.Run(name+" while another waits", func(t *testing.T) {
			lenientBubble(t, func(r *fixture) {
				start(r).accept("a/1", "a/2")
				if runs := r.expectRuns(20*time.Millisecond, "a/1", "a/2"); runs[1].outOfOrder {
					r.Error("a/2 is marked as out of order")
				}
			})
		})
		t.Run(name+" before another arrives", func(t *testing.T) {
			lenientBubble(t, func(r *fixture) {
				p := start(r)
				p.accept("a/1")
				r.expectRuns(time.Second, "a/1")
				p.accept("a/2")
				r.expectRuns(0, "a/2")
			})
		})
		t.Run(name+" and leaves no queue behind", func(t *testing.T) {
			lenientBubble(t, func(r *fixture) {
				start(r).accept("a/1")
				r.after(2 * time.Minute)
				if n := len(r.queues()); n != 0 {
					r.Errorf("the store has %d queues, want none", n)
				}
			})
		})
	}
}

func TestRetryDoesNotWaitForLaterEvents(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		r.settings.Delay = delay
		r.fails("a/1", rejected)
		p := r.replica()
		p.accept("a/1")
		r.expectRuns(delay+time.Second, "a/1")
		p.accept("a/2")
		if runs := r.expectRuns(12*time.Second, "a/1"); runs[0].outOfOrder {
			r.Error("the retry is marked as out of order")
		}
	})
}

func TestEventThatWasNeverSentKeepsItsPlace(t *testing.T) {
	for _, cause := range []lock.Cause{lock.CauseUnsent, lock.CauseWaiting} {
		lenientBubble(t, func(r *fixture) {
			r.fails("a/1", lock.Outcome{State: lock.StateReleased, Cause: cause})
			r.replica().accept("a/1", "a/2")
			r.expectRuns(400*time.Millisecond, "a/1")
			r.respondWith(done)
			r.expectRuns(15*time.Second, "a/1", "a/2")
		})
	}
}

func TestUndeliverableEventLosesItsPlace(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		p := r.idle()
		p.accept("a/1", "a/2")
		events := inbox.New(p.gate)
		policy := inbox.NewPolicy(&r.policy, r.settings.Schedule)
		_, err := events.Prepare(r.Context(), &lock.Record{Key: key("a/2")}, policy) // blocks a/2
		r.must(err)
		r.must(events.Undeliverable(&inbox.DueEvent{Record: r.record("a/1")}, policy, lock.CauseUnverified))
		p.Start()
		r.expectRuns(time.Second, "a/2")
	})
}

func TestEventsThatAnOperatorEndedDelayNothing(t *testing.T) {
	for _, verb := range []decision.Verb{decision.Drop, decision.Discard, decision.Done} {
		lenientBubble(t, func(r *fixture) {
			p := r.idle()
			for _, id := range numbered("a/", 50) {
				p.accept(id)
				r.must(r.decide(verb, id))
			}
			r.replica().accept("a/new")
			r.expectRuns(0, "a/new")
		})
	}
}

func TestEventsThatWereNeverStoredDelayNothing(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		crashing := r.idle(failWrites("stripe", locktest.Before))
		for _, id := range numbered("a/", 50) {
			if d := crashing.offer(id); d.Verdict != lock.Unavailable {
				r.Fatalf("verdict = %d, want Unavailable", d.Verdict)
			}
		}
		p := r.replica()
		p.accept("a/new")
		r.expectRuns(time.Second, "a/new")
		p.accept("a/0000")
		r.expectRuns(0, "a/0000")
	})
}

func TestRoutesDoNotShareLenientQueues(t *testing.T) {
	for _, other := range []string{"another", ""} {
		lenientBubble(t, func(r *fixture) {
			p := r.replica()
			r.settings.Delay = delay
			p.accept("a/1")
			r.settings.Delay = 0
			r.route = other
			p.accept("a/2")
			r.expectRuns(0, "a/2")
		})
	}
}

func TestRouteDoesNotWaitForItsFormerScope(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		r.set(dispatch.Pause, true)
		r.replica().accept("a/1", "a/2"+elsewhere)
		r.expectRuns(time.Second, "a/2"+elsewhere)
	})
}

func TestOneWorkerKeepsTheOrderBetweenObjects(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		r.settings.Concurrency = 1
		p := r.idle()
		var ids []string
		for i := range 30 {
			ids = append(ids, fmt.Sprintf("%d/%d", i%10, i))
			p.accept(ids[i])
			time.Sleep(time.Millisecond)
		}
		r.replica()
		r.expectRuns(5*time.Second, ids...)
	})
}

// expectStored offers a new event, and checks that it is stored and not taken for a duplicate.
func (p *replica) expectStored(id string) {
	p.fixture.Helper()
	if d := p.offer(id); d.Verdict != lock.Accepted || d.Stored != 1 {
		p.fixture.Errorf("%s: verdict %d with %d stored (%v), want Accepted with 1", id, d.Verdict, d.Stored, d.Err)
	}
}

func TestLenientQueueRejectsNothing(t *testing.T) {
	for name, prepare := range map[string]func(r *fixture) *replica{
		"the queue is full": func(r *fixture) *replica {
			r.settings.Delay = delay
			r.idle().accept(numbered("a/", inbox.MaxQueued)...)
			r.settings.Delay = 0
			return r.idle()
		},
		"the queue cannot be written": func(r *fixture) *replica {
			return r.idle(failWrites(inbox.QueueScope, locktest.Before))
		},
		"the replies to its writes are lost": func(r *fixture) *replica {
			return r.idle(failWrites(inbox.QueueScope, locktest.After))
		},
		"the store is slow": func(r *fixture) *replica {
			r.latency = lock.DefaultStoreTimeout * 4 / 10
			return r.idle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			lenientBubble(t, func(r *fixture) {
				prepare(r).expectStored("a/new")
				r.latency = 0
				r.replica()
				r.expectRuns(time.Second, "a/new")
			})
		})
	}
}

func TestBurstForOneObjectIsStored(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		r.latency = 10 * time.Millisecond
		replicas := []*replica{r.replica(), r.replica()}
		ids := numbered("a/", 300)
		var senders sync.WaitGroup
		for i, id := range ids {
			senders.Go(func() { replicas[i%2].expectStored(id) })
		}
		senders.Wait()
		if runs := r.after(time.Minute); len(runs) != len(ids) {
			r.Errorf("%d events ran, want %d", len(runs), len(ids))
		}
	})
}

func TestDamagedLenientQueueStopsNothing(t *testing.T) {
	lenientBubble(t, func(r *fixture) {
		p := r.idle()
		p.accept("a/1")
		damaged := r.queues()[0]
		damaged.Value = []byte("{")
		_, err := p.gate.Client().Replace(r.Context(), damaged.Version, damaged)
		r.must(err)
		p.Start()
		r.expectRuns(time.Second, "a/1")
		p.expectStored("a/2")
		r.expectRuns(time.Second, "a/2")
	})
}
