package admin_test

import (
	"context"
	"fmt"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
)

// A listingSpy records the listing that each call of List belongs to.
type listingSpy struct {
	lock.Catalog
	listings []lock.ListingID
}

func (s *listingSpy) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	s.listings = append(s.listings, f.Listing)
	return s.Catalog.List(ctx, f, after, limit)
}

// Redis scans all of its keys for each listing.
func TestPagesOfASearchAreOneListing(t *testing.T) {
	svc, _, put := newService(t)
	for i := range 3 {
		put("stripe", fmt.Sprint("evt_", i), lock.StateDone)
	}
	spy := &listingSpy{Catalog: svc.Catalog}
	svc.Catalog = spy
	first := find(t, svc, admin.Query{Limit: 1})
	second := find(t, svc, admin.Query{Limit: 1, After: first.Next})
	find(t, svc, admin.Query{Limit: 1, After: second.Next})
	find(t, svc, admin.Query{Limit: 1})
	if got := spy.listings; len(got) != 4 || got[1] != got[0] || got[2] != got[0] || got[3] == got[0] {
		t.Errorf("got the listings %v, want the same for three pages, and another for the next search", got)
	}
}
