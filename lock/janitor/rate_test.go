package janitor_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/janitor"
)

// An expiringCatalog simulates expired records, which a test adds while a Janitor deletes them.
type expiringCatalog struct {
	lock.Catalog
	each    time.Duration // the time to delete one record
	expired atomic.Int64
	hangs   atomic.Bool
}

func (c *expiringCatalog) Purge(ctx context.Context, _ string, limit int) (lock.PurgeResult, error) {
	if c.hangs.Load() {
		<-ctx.Done()
		return lock.PurgeResult{}, ctx.Err()
	}
	n := min(limit, int(c.expired.Load()))
	time.Sleep(time.Duration(n) * c.each)
	c.expired.Add(-int64(n))
	return lock.PurgeResult{Removed: n, More: n == limit}, nil
}

// startPurging starts a Janitor on a catalog that takes the given time to delete each record.
func startPurging(t *testing.T, f *fixture, each time.Duration) *expiringCatalog {
	c := &expiringCatalog{Catalog: f.Store, each: each}
	j := janitor.Start(f.Gate(), c, janitor.Options{Namespace: "shop"})
	t.Cleanup(j.Close)
	return c
}

// rate waits for d, and returns the number of records that were deleted per second.
func (c *expiringCatalog) rate(d time.Duration) float64 {
	before := c.expired.Load()
	time.Sleep(d)
	return float64(before-c.expired.Load()) / d.Seconds()
}

// wantMinRate checks the rate at which a small backlog is deleted.
func (c *expiringCatalog) wantMinRate(t *testing.T) {
	t.Helper()
	const small = 7000
	c.expired.Store(small)
	for c.expired.Load() == small {
		time.Sleep(time.Millisecond)
	}
	if got := c.rate(5 * time.Second); got < 900 || got > 1100 {
		t.Errorf("deleted %.0f records a second, want about 1000", got)
	}
}

func TestPurgeRate(t *testing.T) {
	const fast, slow = 10 * time.Microsecond, 200 * time.Microsecond

	runInFakeTime(t, "the backlog stays bounded while 4000 records expire each second", func(t *testing.T, f *fixture) {
		const perSecond = 4000
		const limit = 90 * perSecond
		c := startPurging(t, f, fast)
		for second := range 2 * 3600 {
			if got := c.expired.Add(perSecond); got > limit {
				t.Fatalf("%d records wait after %d seconds, want at most %d", got, second, limit)
			}
			time.Sleep(time.Second)
		}
	})
	runInFakeTime(t, "a small backlog is deleted at the lowest rate", func(t *testing.T, f *fixture) {
		startPurging(t, f, fast).wantMinRate(t)
	})
	runInFakeTime(t, "the rate rises gradually", func(t *testing.T, f *fixture) {
		c := startPurging(t, f, fast)
		c.expired.Store(1e9)
		if got := c.rate(time.Minute); got > 2000 {
			t.Errorf("deleted %.0f records a second in the first minute, want at most 2000", got)
		}
	})
	runInFakeTime(t, "the rate has a maximum", func(t *testing.T, f *fixture) {
		c := startPurging(t, f, fast)
		c.expired.Store(1e9)
		time.Sleep(20 * time.Minute)
		if got := c.rate(time.Minute); got < 9900 || got > 10_100 {
			t.Errorf("deleted %.0f records a second, want about 10000", got)
		}
	})
	runInFakeTime(t, "a purge that stays behind uses a third of the store's time", func(t *testing.T, f *fixture) {
		c := startPurging(t, f, slow)
		c.expired.Store(1e9)
		time.Sleep(20 * time.Minute)
		if got := c.rate(time.Minute) * slow.Seconds(); got < 0.32 || got > 0.34 {
			t.Errorf("the purge used %.2f of the store's time, want a third", got)
		}
	})
	runInFakeTime(t, "the rate falls after a large backlog", func(t *testing.T, f *fixture) {
		c := startPurging(t, f, fast)
		c.expired.Store(1e6)
		time.Sleep(10 * time.Minute)
		c.wantMinRate(t)
	})
	runInFakeTime(t, "the rate does not rise while the store hangs", func(t *testing.T, f *fixture) {
		c := startPurging(t, f, fast)
		c.hangs.Store(true)
		time.Sleep(10 * time.Minute)
		c.hangs.Store(false)
		c.wantMinRate(t)
	})
}
