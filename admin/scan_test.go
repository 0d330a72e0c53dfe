package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

func TestTagMatchesWithAndWithoutAHash(t *testing.T) {
	for status, state := range map[string]lock.State{"done": lock.StateDone, "failed": lock.StateReleased} {
		svc, _, put := newService(t)
		svc.DeliveryLog = nil
		put("stripe", "bare", state, tagged("order=88"))
		put("stripe", "marked", state, tagged("order=#88"))
		put("stripe", "other", state, tagged("order=880"))
		for _, q := range []admin.Query{
			{Tag: "order=88"}, {Tag: "order=#88"}, {Tag: "order=88", Sorted: true},
			{Tag: "order=88", Sorted: true, Status: status}, {Tag: "order=88", Text: "r"},
		} {
			q.Limit = 1
			first := find(t, svc, q)
			q.After = first.Next
			got := slices.Concat(keys(first), keys(find(t, svc, q)))
			slices.Sort(got)
			if want := []string{"stripe:bare", "stripe:marked"}; !slices.Equal(got, want) {
				t.Errorf("two pages of %+v have %v, want %v", q, got, want)
			}
		}
	}
}

// A slowCatalog counts its listings, each of which takes a minute.
type slowCatalog struct {
	lock.Catalog
	listings int
}

func (c *slowCatalog) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	c.listings++
	select {
	case <-time.After(time.Minute):
		return c.Catalog.List(ctx, f, after, limit)
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: interrupted", lock.ErrUnavailable)
	}
}

func TestSearchScansTheStoreOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		svc, store, _ := newService(t)
		svc.Scopes = func() []admin.Scope { return []admin.Scope{{Name: "stripe", Tags: []string{"order", "customer"}}} }
		for _, q := range []admin.Query{{Text: "88", Sorted: true, Limit: 9}, {Tag: "order=88", Sorted: true, Limit: 9}} {
			catalog := &slowCatalog{Catalog: store}
			svc.Catalog = catalog
			find(t, svc, q)
			if catalog.listings != 1 {
				t.Errorf("%+v scanned the store %d times, want once", q, catalog.listings)
			}
		}
	})
}

func TestSearchThatTimesOutDoesNotReportAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		svc, store, _ := newService(t)
		svc.Catalog = &slowCatalog{Catalog: store}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		_, err := svc.Find(ctx, admin.Query{Text: "88", Limit: 9})
		if errors.Is(err, lock.ErrUnavailable) || !strings.Contains(fmt.Sprint(err), "the search timed out") {
			t.Errorf("error = %v, want one that reports only a timeout", err)
		}
		if got := admin.FailureOf(err).Code; got != "timeout" {
			t.Errorf(`error code = %q, want "timeout"`, got)
		}
	})
}

// A hugeCatalog counts its listings of every state, and never finishes one.
type hugeCatalog struct {
	lock.Catalog
	scans atomic.Int32
}

func (c *hugeCatalog) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	if f.State != lock.StateNone {
		return c.Catalog.List(ctx, f, after, limit)
	}
	c.scans.Add(1)
	<-ctx.Done()
	return nil, lock.ErrUnavailable
}

func TestSlowSearchesLeaveConnectionsForOtherWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		svc, store, _ := newService(t)
		catalog := &hugeCatalog{Catalog: store}
		svc.Catalog = catalog
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var searches sync.WaitGroup
		defer searches.Wait()
		for range 4 {
			searches.Go(func() {
				if _, err := svc.Find(ctx, admin.Query{Text: "88", Limit: 9}); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("error = %v, want a timeout", err)
				}
			})
		}
		synctest.Wait()
		if n := catalog.scans.Load(); n != 1 {
			t.Errorf("%d scans run at once, want 1", n)
		}
		start := time.Now()
		find(t, svc, admin.Query{NeedsAttention: true, Limit: 9})
		if waited := time.Since(start); waited > 0 {
			t.Errorf("a list of unfinished events waited %v for the scans, want no wait", waited)
		}
	})
}
