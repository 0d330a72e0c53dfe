package quota_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/quota"
	"oncegate/lock/store/memstore"
)

const retention = 35 * 24 * time.Hour

func event(id any, size int) quota.Request {
	return quota.Request{Key: lock.KeyOf("shop", "ipn", fmt.Sprint(id)), Size: size, Limit: 3, Retention: retention}
}

func newCounter(s *memstore.Store) *quota.Counter {
	return quota.New(lock.NewClient(s, time.Minute), s)
}

func want(t *testing.T, c *quota.Counter, req quota.Request, want error) {
	t.Helper()
	if err := c.Take(req); !errors.Is(err, want) {
		t.Errorf("Take returned %v, want %v", err, want)
	}
}

func TestConcurrentEventsKeepToTheLimit(t *testing.T) {
	c := newCounter(memstore.New())
	var admitted atomic.Int64
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			if c.Take(event(i, 100)) == nil {
				admitted.Add(1)
			}
		})
	}
	wg.Wait()
	if n := admitted.Load(); n != 3 {
		t.Errorf("%d events were admitted, want 3", n)
	}
}

func TestCopiesCountOnce(t *testing.T) {
	c := newCounter(memstore.New())
	for i := range 30 {
		want(t, c, event(i%3, 100), nil)
	}
}

func TestQuotaReturnsEvenly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter(memstore.New())
		for i := range 3 {
			want(t, c, event(i, 100), nil)
		}
		time.Sleep(7 * time.Hour)
		want(t, c, event("late", 100), quota.ErrUsedUp)
		time.Sleep(time.Hour + time.Second)
		want(t, c, event("late", 100), nil)
		want(t, c, event("later", 100), quota.ErrUsedUp)
	})
}

func TestChangedLimitAppliesToTheSameBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter(memstore.New())
		for i := range 3 {
			want(t, c, event(i, 100), nil)
		}
		raised := event("new", 100)
		raised.Limit = 24
		want(t, c, raised, quota.ErrUsedUp)
		time.Sleep(time.Hour + time.Second)
		want(t, c, raised, nil)
	})
}

func TestQuotaReturnsOnlyWhenUnknownClaimsAreResolved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := memstore.New()
		client, c := lock.NewClient(s, time.Minute), newCounter(s)
		setState := func(id int, state lock.State) {
			key := event(id, 0).Key
			old, err := client.Get(t.Context(), key)
			if err == nil {
				_, err = client.Replace(t.Context(), old.Version, lock.Record{Key: key, State: state})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		for id := range 3 {
			want(t, c, event(id, 100), nil)
			setState(id, lock.StateUnknown)
			time.Sleep(24 * time.Hour)
		}
		want(t, c, event("new", 100), quota.ErrUsedUp)
		want(t, c, event(0, 100), nil)

		setState(0, lock.StateDone)
		time.Sleep(2 * time.Minute)
		want(t, c, event("new", 100), nil)
	})
}

func TestRetriesCannotKeepAClaimForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := memstore.New()
		failing := event("failing", 100)
		claim := lock.Record{Key: failing.Key, State: lock.StateReleased, Retain: 2 * retention}
		if _, err := lock.NewClient(s, time.Minute).Replace(t.Context(), lock.None, claim); err != nil {
			t.Fatal(err)
		}
		want(t, newCounter(s), failing, nil)
		time.Sleep(retention + time.Second)
		want(t, newCounter(s), failing, quota.ErrUsedUp)
	})
}
