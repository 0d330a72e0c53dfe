package dashboard

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

type countingCatalog struct {
	lock.Catalog
	lists, records, sorts int
}

func (c *countingCatalog) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	c.lists++
	if f.Newest {
		c.sorts++
	}
	found, err := c.Catalog.List(ctx, f, after, limit)
	c.records += len(found)
	return found, err
}

func TestEventsScreenWorksWithoutDeliveryLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.put("evt_done", lock.Record{State: lock.StateDone, Retain: time.Hour})
		for i := range 1000 {
			f.put(fmt.Sprint("evt_", i), lock.Record{State: lock.StateUnknown})
			time.Sleep(time.Millisecond)
		}
		f.shows("/events", "evt_999", "Next page", "Search all stored events")
		f.shows("/events?q=evt_done", `class="key">evt_done`)
		f.shows("/events?q=t_don", "Nothing was found so far", "/events?q=t_don&amp;stored=1")
		f.shows("/events?q=t_don&stored=1", `class="key">evt_done`)
		f.shows("/events?stored=1", "evt_999", "Next page")
	})
}

func TestHealthPagesNeitherReadNorSortEveryHeldEvent(t *testing.T) {
	f := newFixture(t)
	for i := range 3000 {
		f.put(fmt.Sprint("evt_", i), lock.Record{State: lock.StateUnknown})
	}
	if err := f.service.Recount(t.Context()); err != nil {
		t.Fatal(err)
	}
	catalog := &countingCatalog{Catalog: f.service.Catalog}
	f.service.Catalog = catalog
	f.shows("/", "3,000 events are held")
	f.shows("/routes")
	if catalog.records > 0 || catalog.sorts > 0 {
		t.Errorf("the pages read %d records and sorted %d times, want neither", catalog.records, catalog.sorts)
	}
}

func TestLiveUpdatesShareQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, asOf := newFixture(t), regexp.MustCompile(`as-of" datetime="(.*?)"`)
		catalog := &countingCatalog{Catalog: f.service.Catalog}
		f.service.Catalog, f.replica = catalog, f.start()
		var shown [10]string
		round := func() (lists int, last string) {
			catalog.lists = 0
			for i := range shown {
				time.Sleep(minRefresh / 10)
				token := []admin.Token{operator, viewer}[i%2]
				last = f.send(admin.NewSession(token, "", time.Hour).Cookie(), "/waiting", nil, shownHeader, shown[i]).Body.String()
				shown[i] = asOf.FindStringSubmatch(last)[1]
				if strings.Contains(last, "(read-only)") != token.ReadOnly {
					t.Errorf("%s got a screen rendered for another session", token.Name)
				}
			}
			return catalog.lists, last
		}
		opening, _ := round()
		f.put("evt_1", lock.Record{State: lock.StateUnknown})
		if updating, last := round(); updating != opening/10 || !strings.Contains(last, "1 event needs") {
			t.Errorf("%d store queries to open ten screens and %d to refresh them, want a tenth as many: %s", opening, updating, last)
		}
	})
}

func TestLogoutsDoNotFillTheStore(t *testing.T) {
	f := newFixture(t)
	f.replica = f.start()
	logout := func(token admin.Token) *admin.Session {
		s := admin.NewSession(token, "", time.Hour)
		f.send(s.Cookie(), "/logout", url.Values{"csrf": {s.CSRF()}})
		return s
	}
	for range 520 {
		logout(viewer)
	}
	if kept, err := f.service.Catalog.List(t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, 1000); err != nil || len(kept) != 512 {
		t.Errorf("got %d records, %v; want 512", len(kept), err)
	}
	if w := f.send(logout(operator).Cookie(), "/", nil); w.Code != 401 {
		t.Errorf("status after another token's logout = %d, want 401", w.Code)
	}
}

type slowCatalog struct{ lock.Catalog }

func (slowCatalog) List(ctx context.Context, _ lock.Filter, _ lock.Cursor, _ int) ([]lock.Record, error) {
	<-ctx.Done()
	time.Sleep(time.Second)
	return nil, ctx.Err()
}

func TestSlowHealthCheckIsNotShownAsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.service.Catalog = slowCatalog{f.service.Catalog}
		f.shows("/routes", "The query timed out")
	})
}
