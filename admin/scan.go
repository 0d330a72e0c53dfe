package admin

import (
	"context"
	"slices"

	"oncegate/keyextract"
	"oncegate/lock"
)

const (
	// listPage is the number of records to fetch from the store at a time.
	listPage = 2000
	// maxSorted is the number of matches in one state from which a list is too long to sort and
	// count in memory.
	maxSorted = 2000
	// maxNewest is the most records that the store is asked to sort. Paging beyond them fails.
	maxNewest = 50_000
)

// scan searches the store.
func (s *search) scan(ctx context.Context) (Page, error) {
	if !s.OnlyUnfinished() {
		// Such scans take turns, or they could occupy every connection that deliveries read with.
		s.svc.initScanning.Do(func() { s.svc.scanning = make(chan struct{}, 1) })
		select {
		case s.svc.scanning <- struct{}{}:
			defer func() { <-s.svc.scanning }()
		case <-ctx.Done():
			return Page{}, ctx.Err()
		}
	}
	list := s.sortedByStore
	switch {
	case !s.Sorted:
		list = s.unsorted
	case s.OnlyUnfinished(), s.MayHaveEffect != "": // the store cannot filter by effect
		list = s.sortedInMemory
	}
	return list(ctx, s.filters(s.states()))
}

// filters returns the store queries that together return every match in the given states.
func (s *search) filters(states []lock.State) (filters []lock.Filter) {
	for _, state := range states {
		f := lock.Filter{
			Namespace: s.svc.Namespace, Scope: s.Scope, State: state, Cause: s.Cause,
			SeenWithin: s.SeenWithin, NotSeenFor: s.NotSeenFor, Listing: s.after.Listing,
		}
		if state == lock.StateDone && !slices.Contains(s.statuses(), string(StatusDone)) {
			f.Cause = lock.CauseDiscarded // skip the many ordinary done events
		}
		if s.Tag != "" {
			f.AnyTag = []string{s.Tag, toggleHash(s.Tag)}
		}
		if s.Text != "" && !slices.Contains(openStates, state) {
			// There are too many records to fetch them all, so the store looks for the text.
			f.TextContains = s.Text
			f.TextTags = s.textTags
		}
		filters = append(filters, f)
		if escaped := keyextract.Escape(f.TextContains); escaped != f.TextContains {
			f.TextContains = escaped
			filters = append(filters, f)
		}
	}
	return filters
}

// collect returns each filter's first n matches after the cursor, in the store's order. complete is
// false if a filter may have more.
func (s *search) collect(ctx context.Context, filters []lock.Filter, after lock.Cursor, n int) (all []*match, complete bool, _ error) {
	complete = true
	for _, f := range filters {
		var matches []*match
		for records, err := range lock.Pages(ctx, s.svc.Catalog, f, after, listPage) {
			if err != nil {
				return nil, false, err
			}
			matches = append(matches, s.matching(ctx, records)...)
			if len(matches) >= n {
				matches = matches[:n]
				complete = false
				break
			}
		}
		all = append(all, matches...)
	}
	return distinct(all), complete, nil
}

// unsorted returns a page in an order in which an event never changes its place: first the store's
// matches in the store's order, and then those of the delivery log.
func (s *search) unsorted(ctx context.Context, filters []lock.Filter) (page Page, _ error) {
	cursor := s.after
	if cursor.Order != byDelivery {
		var err error
		if page, err = s.storePage(ctx, filters); err != nil || page.More {
			return page, err
		}
		cursor = logStart
	}
	room := s.Limit - len(page.Events)
	logged, err := s.collectLogged(ctx, cursor, oldestEntry, room+1)
	if len(logged) > room {
		logged = logged[:room]
		if room > 0 {
			cursor = s.position(logged[room-1], byChange)
			cursor.Order = byDelivery
		}
		page.More = true
		page.Next = cursor.encode()
	}
	page.Events = append(append([]Event{}, page.Events...), s.events(logged)...)
	return page, err
}

// storePage returns a page of the store's matches, in the store's order.
func (s *search) storePage(ctx context.Context, filters []lock.Filter) (Page, error) {
	var after lock.Cursor
	if s.after.Order == byDigest {
		after = s.after.Cursor
	}
	matches, _, err := s.collect(ctx, filters, after, s.Limit+1)
	return s.page(matches, byDigest), err
}

// sortedInMemory reads all matches to sort and count them. If there are too many, it counts some
// and returns an unsorted page.
func (s *search) sortedInMemory(ctx context.Context, filters []lock.Filter) (Page, error) {
	matches, complete, err := s.collect(ctx, filters, lock.Cursor{}, maxSorted)
	if err != nil {
		return Page{}, err
	}
	logged, err := s.collectLogged(ctx, logStart, newestEntry, maxSorted)
	if err != nil {
		return Page{}, err
	}
	matches = distinct(append(matches, logged...))
	complete = complete && len(logged) < maxSorted
	totals := &Totals{Groups: []Group{}, AtLeast: !complete}
	for _, m := range matches {
		totals.add(&m.Record, s.scope(m.Scope), m.read)
	}
	var page Page
	switch {
	case !complete, s.after.Order == byDigest, s.after.Order == byDelivery: // an unsorted list stays so, even if it has shrunk
		page, err = s.unsorted(ctx, filters)
		page.Unsorted = true
	case s.NeedsAttention:
		page = s.page(matches, byDeadline)
	default:
		page = s.page(matches, byChange)
	}
	page.Totals = totals
	return page, err
}

// sortedByStore returns a page of the most recently changed events, without fetching all matches.
func (s *search) sortedByStore(ctx context.Context, filters []lock.Filter) (Page, error) {
	var all []*match
	for _, f := range filters {
		matches, err := s.newest(ctx, f)
		if err != nil {
			return Page{}, err
		}
		all = append(all, matches...)
	}
	cursor := logStart
	if s.after.Order == byChange {
		cursor = s.after
		cursor.Order = byDelivery // both orders rank by time
	}
	logged, err := s.collectLogged(ctx, cursor, newestEntry, s.Limit+1)
	return s.page(append(all, logged...), byChange), err
}

// newest returns f's most recently changed matches after the cursor: more than a page, or all. The
// store cannot resume a sorted listing, so newest asks for longer ones until it has enough.
func (s *search) newest(ctx context.Context, f lock.Filter) ([]*match, error) {
	f.Newest = true
	for limit := s.Limit + 256; ; limit = min(4*limit, maxNewest) {
		records, err := s.svc.Catalog.List(ctx, f, lock.Cursor{}, limit)
		if err != nil {
			return nil, err
		}
		matches := s.remaining(s.matching(ctx, records), byChange)
		if len(records) < limit || len(matches) > s.Limit {
			return matches, nil
		}
		if limit == maxNewest {
			return nil, malformed("after", "a sorted list is limited to %d events; add a filter, or do not sort", maxNewest)
		}
	}
}
