package object_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/object"
)

// A shardedStore keeps claims and locks on different servers, of which one can fail.
type shardedStore struct {
	lock.Store
	// onFailedShard selects the changes that fail while down is set.
	onFailedShard func(lock.Change) bool
	failure       shardFailure
	down          atomic.Bool
}

// A shardFailure is how a store reports that it applied only part of a batch.
type shardFailure string

const (
	failsResult shardFailure = "an error in the result"
	failsBatch  shardFailure = "an error for the whole batch"
	hangs       shardFailure = "no reply"
)

func (s *shardedStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	results := make([]lock.Result, len(batch))
	for i, c := range batch {
		if s.down.Load() && s.onFailedShard(c) {
			results[i].Err = lock.ErrUnavailable
			continue
		}
		one, err := s.Store.Apply(ctx, []lock.Change{c})
		if err != nil {
			return nil, err
		}
		results[i] = one[0]
	}
	failed := slices.ContainsFunc(results, func(r lock.Result) bool { return r.Err != nil })
	if !failed || s.failure == failsResult {
		return results, nil
	}
	if s.failure == hangs {
		<-ctx.Done()
	}
	return nil, errors.Join(lock.ErrUnavailable, ctx.Err())
}

func isLock(c lock.Change) bool { return strings.HasPrefix(c.Next.Scope, object.ScopePrefix) }

func isClaim(c lock.Change) bool { return !isLock(c) }

func TestUncontendedEventTakesThreeRoundTrips(t *testing.T) {
	for name, outcome := range map[string]lock.Outcome{
		"done": done("ok"), "released": gatetest.Released, "unknown": gatetest.Broken,
	} {
		runInFakeTime(t, name, func(t *testing.T, f *fixture) {
			f.startsAfter(0, f.replica(), about("a", "7", "8")).Settle(outcome)
			time.Sleep(time.Minute)
			if n := f.roundTrips(); n != 3 {
				t.Errorf("the event took %d round trips, want 3", n)
			}
		})
	}
}

func TestFailedReleaseDoesNotFailTheOutcome(t *testing.T) {
	for failure, want := range map[shardFailure]lock.SettleResult{
		failsResult: lock.SettleSaved, failsBatch: lock.SettleSaved, hangs: lock.SettlePending,
	} {
		runInFakeTime(t, string(failure), func(t *testing.T, f *fixture) {
			store := &shardedStore{Store: f.Store.Sibling(), onFailedShard: isLock, failure: failure}
			r := f.replica(store)
			a, err := f.lockAndStart(r, about("a", "7"))
			if err != nil {
				t.Fatal(err)
			}
			store.down.Store(true)
			if got := a.Attempt.Settle(done("ok")); got != want {
				t.Errorf("Settle = %d, want %d", got, want)
			}
			f.Replays(f.Gate(), "a", "ok")
			time.Sleep(10 * time.Second)
			if unsaved := r.Unsaved(); len(unsaved) != 0 {
				t.Errorf("these writes are still pending: %+v", unsaved)
			}
			store.down.Store(false)
			time.Sleep(3 * time.Second)
			f.noLocksLeft(r)
		})
	}
}

func TestFailedOutcomeDoesNotKeepTheLock(t *testing.T) {
	for _, failure := range []shardFailure{failsResult, failsBatch, hangs} {
		runInFakeTime(t, string(failure), func(t *testing.T, f *fixture) {
			store := &shardedStore{Store: f.Store.Sibling(), onFailedShard: isClaim, failure: failure}
			r := f.replica(store)
			a := f.startsAfter(0, r, about("a", "7"))
			store.down.Store(true)
			a.Settle(done("ok"))
			if unsaved := r.Unsaved(); len(unsaved) != 1 || unsaved[0].State != lock.StateDone {
				t.Errorf("the pending writes are %+v, want only the outcome", unsaved)
			}
			f.noLocksLeft(r)
			store.down.Store(false)
			time.Sleep(3 * time.Second)
			f.Replays(f.Gate(), "a", "ok")
		})
	}
}
