package lock_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/memlock"
)

// A largeStore has a slow Count, which can also be made to fail.
type largeStore struct {
	*memlock.Store
	latency time.Duration
	counted atomic.Int64
	fails   atomic.Bool
}

func (v *largeStore) Count(ctx context.Context, namespace string) (lock.Counts, error) {
	v.counted.Add(1)
	select {
	case <-time.After(v.latency):
	case <-ctx.Done():
		return lock.Counts{}, ctx.Err()
	}
	if v.fails.Load() {
		return lock.Counts{}, errors.New("permission denied")
	}
	return v.Store.Count(ctx, namespace)
}

// startSurvey stores three claims and starts a Background. last returns its latest
// statistics.
func startSurvey(r *fixture, v *largeStore) (b *lock.Background, last func() *lock.Stats) {
	g := r.gate()
	r.run(g, request("evt_done")).Settle(done(""))
	r.run(g, request("evt_released")).Settle(released)
	r.run(g, request("evt_unknown")).Settle(broken)
	time.Sleep(30 * time.Minute)
	var got atomic.Pointer[lock.Stats]
	b = lock.StartBackground(g, v, lock.BackgroundOptions{
		Namespace: "shop", Lease: 10 * time.Second, RetryWindows: map[string]time.Duration{"stripe": 20 * time.Minute}, Stats: func(f *lock.Stats) { got.Store(f) },
	})
	return b, got.Load
}

func TestSurvey(t *testing.T) {
	at := func(s lock.State) lock.ScopeState { return lock.ScopeState{Scope: "stripe", State: s} }

	runInFakeTime(t, "a slow survey does not delay the statistics of open claims", func(t *testing.T, r *fixture) {
		v := &largeStore{Store: r.store, latency: 3 * time.Minute}
		b, last := startSurvey(r, v)
		time.Sleep(time.Minute)
		if f := last(); f == nil || f.Surveyed || f.Claims[at(lock.StateUnknown)] != 1 || f.Unfinished["stripe"] != 1 || f.Unknown["stripe"] < 30*time.Minute {
			t.Fatalf("before the first survey is over: %+v", f)
		}
		time.Sleep(4 * time.Minute)
		if f := last(); !f.Surveyed || f.Claims[at(lock.StateDone)] != 1 || f.Unfinished["stripe"] != 2 {
			t.Errorf("after the first survey: %+v", f)
		}
		time.Sleep(50 * time.Minute)
		if v.counted.Load() != 1 {
			t.Errorf("got %d surveys in the first hour, want 1", v.counted.Load())
		}
		time.Sleep(15 * time.Minute)
		if v.counted.Load() != 2 {
			t.Errorf("Count was called %d times", v.counted.Load())
		}
		b.Close()
	})
	runInFakeTime(t, "a store that is small is counted every minute", func(t *testing.T, r *fixture) {
		v := &largeStore{Store: r.store, latency: 10 * time.Millisecond}
		b, last := startSurvey(r, v)
		time.Sleep(time.Second)
		if f := last(); f == nil || !f.Surveyed {
			t.Errorf("statistics after one second = %+v, want a finished survey", f)
		}
		time.Sleep(10 * time.Minute)
		if n := v.counted.Load(); n < 9 || n > 11 {
			t.Errorf("Count was called %d times in ten minutes", v.counted.Load())
		}
		b.Close()
	})
	runInFakeTime(t, "a failed survey is reported and retried, and open claims are still counted", func(t *testing.T, r *fixture) {
		v := &largeStore{Store: r.store}
		v.fails.Store(true)
		b, last := startSurvey(r, v)
		time.Sleep(10 * time.Minute)
		if f := last(); f.Surveyed || f.Claims[at(lock.StateUnknown)] != 1 {
			t.Errorf("%+v", f)
		}
		if n := r.count(lock.EventBackgroundErr); n < 8 {
			t.Errorf("got %d errors in ten minutes, want at least 8", n)
		}
		v.fails.Store(false)
		time.Sleep(2 * time.Minute)
		if f := last(); !f.Surveyed {
			t.Errorf("%+v", f)
		}
		b.Close()
	})
	runInFakeTime(t, "expired records are counted", testExpiredRecordsAreCounted)
}

// A hangingListStore blocks in List until the context ends.
type hangingListStore struct{ *memlock.Store }

func (hangingListStore) List(ctx context.Context, _ lock.Filter, _ lock.Cursor, _ int) ([]lock.Record, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestPurgeHasItsOwnTime(t *testing.T) {
	runInFakeTime(t, "the purge runs even if the sweep times out", func(t *testing.T, r *fixture) {
		g := r.gate()
		r.run(g, request("evt_done")).Settle(done(""))
		time.Sleep(time.Hour)
		b := lock.StartBackground(g, hangingListStore{r.store}, lock.BackgroundOptions{Namespace: "shop"})
		time.Sleep(time.Minute)
		b.Close()
		if counts, err := r.store.Count(t.Context(), "shop"); err != nil || counts.Expired != 0 {
			t.Errorf("%+v, %v", counts, err)
		}
	})
}

func testExpiredRecordsAreCounted(t *testing.T, r *fixture) {
	g := r.gate()
	for i := range 25 {
		r.run(g, request(string(rune('a'+i)))).Settle(done(""))
	}
	time.Sleep(time.Hour)
	counts, err := r.store.Count(t.Context(), "shop")
	if err != nil || counts.Expired != 25 || len(counts.Claims) != 0 {
		t.Errorf("%+v, %v", counts, err)
	}
}
