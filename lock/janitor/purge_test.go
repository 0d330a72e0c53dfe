package janitor_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/janitor"
	"oncegate/lock/store/memstore"
)

// A backlog is a fake Catalog that sleeps for each purged record and measures the steps.
type backlog struct {
	lock.Catalog
	left    int
	each    time.Duration
	steps   int
	longest time.Duration // the longest step
	took    time.Duration // total time
	err     error
}

func (b *backlog) Purge(_ context.Context, _ string, limit int) (lock.PurgeResult, error) {
	n := min(limit, b.left)
	took := time.Duration(n) * b.each
	time.Sleep(took)
	b.left -= n
	b.steps++
	b.longest, b.took = max(b.longest, took), b.took+took
	return lock.PurgeResult{Removed: n, More: n == limit}, b.err
}

func TestPurge(t *testing.T) {
	for _, c := range []struct {
		name    string
		each    time.Duration
		longest time.Duration
		steps   int // upper limit
	}{
		{"a fast store is purged in large steps", time.Microsecond, 500 * time.Microsecond, 30},
		{"a slower store is purged in smaller steps", 30 * time.Microsecond, 10 * time.Millisecond, 150},
		{"a slow store is purged in the smallest steps", time.Millisecond, 125 * time.Millisecond, 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backlog{left: 10_000, each: c.each}
				sum, start := 0, time.Now()
				err := janitor.Purge(t.Context(), b, "shop", 500, 1000, func(n int) { sum += n })
				if err != nil {
					t.Fatal(err)
				}
				if sum != 10_000 {
					t.Errorf("Purge reported %d records, want 10000", sum)
				}
				if b.left != 0 {
					t.Errorf("%d records are left, want 0", b.left)
				}
				if b.longest > c.longest || b.steps > c.steps {
					t.Errorf("%d steps, the longest took %v", b.steps, b.longest)
				}
				if rate := 10_000 / time.Since(start).Seconds(); rate > 1050 {
					t.Errorf("purged %.0f records per second, want at most about 1000", rate)
				}
				if share := float64(b.took) / float64(time.Since(start)); share > 0.34 {
					t.Errorf("the purge used %.2f of the store's time, want at most a third", share)
				}
			})
		})
	}
	t.Run("a failed step is reported and ends the purge", func(t *testing.T) {
		b := &backlog{left: 100, err: errors.New("cut off")}
		sum := 0
		err := janitor.Purge(t.Context(), b, "shop", 500, 1000, func(n int) { sum += n })
		if !errors.Is(err, b.err) {
			t.Errorf("Purge = %v, want %v", err, b.err)
		}
		if sum != 100 {
			t.Errorf("Purge reported %d records, want 100", sum)
		}
		if b.steps != 1 {
			t.Errorf("Purge took %d steps, want 1", b.steps)
		}
	})
	t.Run("the purge stops when its context ends", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			b := &backlog{left: 1_000_000, each: time.Millisecond}
			start := time.Now()
			err := janitor.Purge(ctx, b, "shop", 500, 1000, nil)
			if took := time.Since(start); !errors.Is(err, context.DeadlineExceeded) || took > 1130*time.Millisecond {
				t.Errorf("%v after %v", err, took)
			}
		})
	})
}

// A hangingListStore blocks in List until the context ends.
type hangingListStore struct{ *memstore.Store }

func (hangingListStore) List(ctx context.Context, _ lock.Filter, _ lock.Cursor, _ int) ([]lock.Record, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestPurgeHasItsOwnTime(t *testing.T) {
	runInFakeTime(t, "the purge runs even if the sweep times out", func(t *testing.T, f *fixture) {
		g := f.Gate()
		f.Run(g, request("evt_done")).Settle(done(""))
		time.Sleep(time.Hour)
		j := janitor.Start(g, hangingListStore{f.Store}, janitor.Options{Namespace: "shop"})
		time.Sleep(time.Minute)
		j.Close()
		if counts, err := f.Store.Count(t.Context(), "shop"); err != nil || counts.Expired != 0 {
			t.Errorf("Count = %+v, %v; want no expired records", counts, err)
		}
	})
}

func TestCount(t *testing.T) {
	runInFakeTime(t, "expired records are counted", testExpiredRecordsAreCounted)
}

func testExpiredRecordsAreCounted(t *testing.T, f *fixture) {
	g := f.Gate()
	for i := range 25 {
		f.Run(g, request(string(rune('a'+i)))).Settle(done(""))
	}
	time.Sleep(time.Hour)
	counts, err := f.Store.Count(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	if counts.Expired != 25 {
		t.Errorf("counted %d expired records, want 25", counts.Expired)
	}
	if len(counts.Claims) != 0 {
		t.Errorf("counted the claims %v, want none", counts.Claims)
	}
}
