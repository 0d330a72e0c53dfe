package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

const (
	// sortByTime marks the positions of a search by time, which are those of entries.
	sortByTime = "by_time"
	// A page of it looks at so many steps of entries. A step is more than share one moment,
	// as the events of a batch do.
	stepsPerPage, stepEntries = 10, 2000
)

// window asks evidence for the last entries within the query's times, which its index of
// times answers alone.
func (s *selection) window(limit int) deliverylog.Query {
	q := deliverylog.Query{Namespace: s.service.Namespace, Limit: limit}
	if s.q.SeenWithin > 0 {
		q.Since = time.Now().Add(-s.q.SeenWithin)
	}
	if s.q.NotSeenFor > 0 {
		q.Until = time.Now().Add(-s.q.NotSeenFor)
	}
	return q
}

func entryPosition(e *deliverylog.Entry) position {
	return position{sortByTime, -time.Duration(e.Last.UnixNano()), lock.Cursor{Scope: e.Key.Scope, Digest: e.Key.Digest}}
}

func (p position) moment() time.Time { return time.Unix(0, -int64(p.Rank)).UTC() }

// byTime is the search for what no index has. It moves s.after on as it goes.
func (s *selection) byTime(ctx context.Context) (Page, error) {
	if s.service.Evidence == nil {
		return Page{}, malformed("the search", "no evidence is kept here; `oncegate claims ls` goes through the claims themselves")
	}
	page := Page{Claims: []Claim{}}
	for range stepsPerPage {
		entries, more, err := s.step(ctx)
		if err == nil && len(entries) > 0 {
			err = s.fill(ctx, &page, entries)
		}
		if err != nil || len(entries) == 0 || !more && s.passed(entries[len(entries)-1]) {
			return page, err
		}
		if len(page.Claims) == s.q.Limit {
			break
		}
	}
	page.More, page.Next, page.Reached = true, s.after.encode(), new(s.after.moment())
	return page, nil
}

func (s *selection) passed(e deliverylog.Entry) bool { return !s.ahead(entryPosition(&e)) }

// step returns the next entries in the order of their positions.
func (s *selection) step(ctx context.Context) (entries []deliverylog.Entry, more bool, err error) {
	q := s.window(stepEntries)
	if s.after != nil {
		q.Until = s.after.moment()
	}
	entries, err = s.service.Evidence.Find(ctx, q)
	slices.SortFunc(entries, func(a, b deliverylog.Entry) int { return entryPosition(&a).compare(entryPosition(&b)) })
	more = len(entries) == stepEntries
	if more {
		// The oldest moment may have more entries than came: the next step gets it whole.
		oldest := entries[stepEntries-1].Last
		if i := slices.IndexFunc(entries, func(e deliverylog.Entry) bool { return e.Last.Equal(oldest) }); i > 0 && !s.passed(entries[i-1]) {
			entries = entries[:i]
		}
	}
	return slices.DeleteFunc(entries, s.passed), more, err
}

// standsForEvent reports whether an event is listed at this entry: at its first delivery,
// or at those with the result that is asked for.
func (s *selection) standsForEvent(e *deliverylog.Entry) bool {
	if s.q.Scope != "" && e.Key.Scope != s.q.Scope {
		return false
	}
	return e.Result == s.q.Result || s.q.Result == "" && e.Kind == deliverylog.KindDelivery && !e.Duplicate
}

// fill adds the selected claims that entries stand for, until the page is full.
func (s *selection) fill(ctx context.Context, page *Page, entries []deliverylog.Entry) error {
	end := entryPosition(&entries[len(entries)-1])
	entries = slices.DeleteFunc(slices.Clone(entries), func(e deliverylog.Entry) bool { return !s.standsForEvent(&e) })
	for some := range slices.Chunk(entries, 64) {
		keys := make([]lock.Key, len(some))
		for i := range some {
			keys[i] = some[i].Key
		}
		records, err := s.service.Store.Read(ctx, keys)
		if err != nil {
			return err
		}
		for i, r := range records {
			known := r.Exists() || some[i].Result == string(outcome.Observed)
			if !r.Exists() {
				r = absent(keys[i], some[i:i+1])
			}
			if known && s.selects(&r) && !slices.ContainsFunc(page.Claims, func(c Claim) bool { return c.Digest == r.Digest && c.Scope == r.Scope }) {
				page.Claims = append(page.Claims, s.service.claim(&r, time.Now()))
			}
			if len(page.Claims) == s.q.Limit {
				s.after = new(entryPosition(&some[i]))
				return nil
			}
		}
	}
	s.after = &end
	return nil
}
