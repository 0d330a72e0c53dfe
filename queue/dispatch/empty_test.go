package dispatch_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/inbox"
	"oncegate/queue/dispatch"
)

// A countFunc replaces a store's Backlogs. It receives the true result.
type countFunc func(lock.Backlogs) (lock.Backlogs, error)

// A watchedStore counts the calls of Due, which take 100 ms.
type watchedStore struct {
	dispatch.Store
	polls atomic.Int64
	count countFunc
}

func (s *watchedStore) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	s.polls.Add(1)
	time.Sleep(100 * time.Millisecond)
	return s.Store.Due(ctx, namespace, scope, limit)
}

func (s *watchedStore) Backlogs(ctx context.Context, namespace string) (lock.Backlogs, error) {
	backlogs, err := s.Store.Backlogs(ctx, namespace)
	if err != nil || s.count == nil {
		return backlogs, err
	}
	return s.count(backlogs)
}

// watched starts a replica with one scope. count may be nil.
func (f *fixture) watched(count countFunc) (*replica, *watchedStore) {
	store := &watchedStore{Store: f.store, count: count}
	r := &replica{fixture: f, gate: f.idle().gate}
	r.Inbox = dispatch.New(dispatch.Options{Gate: r.gate, Store: store, Namespace: "shop", Log: slog.New(slog.DiscardHandler)})
	s := &dispatch.Scope{Inbox: f.settings, On: true, Policy: inbox.NewPolicy(&f.policy, f.settings.Schedule), DryRun: verifiesAll}
	s.Deliver = func(ctx context.Context, e *inbox.DueEvent) (engine.Result, error) {
		return r.deliver(ctx, e, &s.Policy.Claims), nil
	}
	r.SetScopes(map[string]*dispatch.Scope{"stripe": s})
	r.Start()
	f.Cleanup(func() {
		r.Stop()
		r.Wait()
	})
	return r, store
}

// deadLetter stores an event and makes it dead.
func (f *fixture) deadLetter(id string) {
	f.idle().accept(id)
	f.must(f.decide(decision.Drop, id))
}

func TestInboxWithNothingToSendIsRarelyPolled(t *testing.T) {
	for name, prepare := range map[string]func(*fixture){
		"empty":       func(*fixture) {},
		"dead letter": func(f *fixture) { f.deadLetter("dead") },
	} {
		bubble(t, func(f *fixture) {
			prepare(f)
			r, store := f.watched(nil)
			r.accept("e1")
			f.expectRuns(5*time.Second, "e1")
			store.polls.Store(0)
			f.after(time.Minute)
			if got := store.polls.Load(); got != 2 {
				f.Errorf("%s: got %d polls in a minute, want 2", name, got)
			}
		})
	}
}

func TestAcceptedEventDoesNotWaitForAPollOfTheEmptyInbox(t *testing.T) {
	bubble(t, func(f *fixture) {
		r, _ := f.watched(nil)
		f.after(10*time.Second + 300*time.Millisecond)
		r.accept("e1")
		f.expectRuns(0, "e1")
	})
}

func TestRestOfAcceptedBatchStartsAtTheNextPoll(t *testing.T) {
	bubble(t, func(f *fixture) {
		r, _ := f.watched(nil)
		f.after(10*time.Second + 300*time.Millisecond)
		r.accept("e1+e2")
		f.after(600 * time.Millisecond)
		if got := f.record("e2"); got.Attempt == 0 && got.IsDue() {
			f.Error("the batch's second event is still due")
		}
	})
}

func TestEventFromElsewhereStartsWithinFiveSeconds(t *testing.T) {
	counts := map[string]countFunc{
		"prompt count":  nil,
		"failing count": func(lock.Backlogs) (lock.Backlogs, error) { return nil, errors.New("timeout") },
		"slow count": func(b lock.Backlogs) (lock.Backlogs, error) {
			time.Sleep(3 * time.Second)
			return b, nil
		},
		"rare count, because another inbox is large": func(b lock.Backlogs) (lock.Backlogs, error) {
			b.Add("other", lock.StateAccepted, 1_000_000, 0, 0)
			return b, nil
		},
	}
	causes := map[string]func(*fixture){
		"its replica died":    func(f *fixture) { f.idle().accept("e2") },
		"an operator's retry": func(f *fixture) { f.must(f.decide(decision.Reopen, "e1")) },
	}
	for countName, count := range counts {
		for causeName, makeDue := range causes {
			t.Run(countName+"/"+causeName, func(t *testing.T) {
				for idle := time.Second; idle < 70*time.Second; idle += 1700 * time.Millisecond {
					bubble(t, func(f *fixture) {
						f.deadLetter("e1")
						f.watched(count)
						f.after(idle)
						makeDue(f)
						if runs := f.after(5100 * time.Millisecond); len(runs) != 1 { // including the poll's own time
							f.Errorf("after %v of idling, the app saw %v, want one event", idle, runs)
						}
					})
				}
			})
		}
	}
}

func TestEventsRunAlthoughTheCountMissesThem(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.watched(func(lock.Backlogs) (lock.Backlogs, error) { return lock.Backlogs{}, nil })
		f.after(5 * time.Second)
		f.idle().accept(numbered("e", 100)...)
		if runs := f.after(30 * time.Second); len(runs) != 100 {
			f.Errorf("%d events ran in 30 seconds, want 100", len(runs))
		}
	})
}
