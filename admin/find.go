package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// A Page is what was found.
type Page struct {
	Claims []Claim `json:"claims"`         // in the order that was asked for
	More   bool    `json:"more,omitempty"` // the page was cut at its limit
	// What `after` has to be to go on. Claims that come or go meanwhile make none of the
	// others appear twice or not at all. A search by key, result or quick has no next page.
	Next    string     `json:"next,omitempty"`
	Reached *time.Time `json:"reached,omitempty"` // how far back a search by time has come, where it has a next page
	// Of all pages together. They are there where they were asked for, and where nothing that
	// is done is selected; but not of a long backlog, nor after the first page without a sort.
	Totals        *Totals `json:"totals,omitempty"`
	EvidenceError string  `json:"evidence_error,omitempty"` // why the claims lack what evidence knows
}

const (
	// listPage is how many records are asked for at a time.
	listPage = 2000
	// mostNewest bounds how far back the newest of all claims are paged.
	mostNewest = 50_000
	// recentEntries is how many of the last entries of evidence a quick search looks at.
	recentEntries = 300
)

// Find returns the claims that a query selects. Its error is ErrQuery, which also
// says that a scope or a tag is none that there is, or the store's.
func (svc *Service) Find(ctx context.Context, q Query) (Page, error) {
	page, err := svc.find(ctx, q)
	if err == nil && len(page.Claims) == 0 && q.Tag != "" && !q.ByTime {
		q.Tag = respelled(q.Tag)
		page, err = svc.find(ctx, q)
	}
	if err == nil && len(page.Claims) == 0 && q.After == "" {
		err = svc.nothing(&q)
	}
	return page, err
}

func (svc *Service) find(ctx context.Context, q Query) (Page, error) {
	s, err := svc.newSelection(q)
	if err != nil {
		return Page{}, err
	}
	search := s.gather
	if q.ByTime {
		search = s.byTime
	}
	page, err := search(ctx)
	if err != nil {
		return Page{}, err
	}
	if err := svc.addEvidence(ctx, page.Claims, q.Body); err != nil { // the claims are what counts
		page.EvidenceError = err.Error()
	}
	return page, svc.addTaken(ctx, page.Claims)
}

// gather makes a page by the shortest way to what is asked for.
func (s *selection) gather(ctx context.Context) (_ Page, err error) {
	switch {
	case s.q.Result != "":
		err = s.byResult(ctx)
	case s.q.Key != "":
		err = s.byKey(ctx)
	case !s.paged:
		err = s.quickly(ctx)
	default:
		err = s.byListing(ctx)
	}
	return s.page(), err
}

// byKey reads the claims that a whole key may stand for, which is quick however many there
// are, and finds what was forgotten too.
func (s *selection) byKey(ctx context.Context) error {
	err := s.read(ctx, s.service.keys(s.q.Scope, s.q.Key), nil)
	exact := func(c candidate) bool { return c.record.Digest == lock.KeyOf("", "", s.q.Key).Digest }
	if slices.ContainsFunc(s.kept, exact) { // then a number's is another event
		s.kept = slices.DeleteFunc(s.kept, func(c candidate) bool { return !exact(c) })
	}
	return err
}

func (s *selection) byResult(ctx context.Context) error {
	if s.service.Evidence == nil {
		return malformed("result", "no evidence is kept here")
	}
	q := deliverylog.Query{Scope: s.q.Scope, Result: s.q.Result, Limit: MostListed}
	if s.q.SeenWithin > 0 {
		q.Since = time.Now().Add(-s.q.SeenWithin)
	}
	return s.byEvidence(ctx, q)
}

// quickly looks wherever an index leads.
func (s *selection) quickly(ctx context.Context) error {
	queries := []deliverylog.Query{s.window(recentEntries)}
	if text := s.q.Text; text != "" {
		keys := s.service.keys(s.q.Scope, text)
		if err := s.read(ctx, keys, nil); err != nil {
			return err
		}
		tagged := s.window(MostTimeline)
		tagged.TagValue = text[strings.Index(text, "=")+1:]
		queries = append(queries, tagged)
		for _, key := range keys { // for an event that was only observed
			queries = append(queries, deliverylog.Query{Scope: key.Scope, Digest: key.Digest, Limit: MostTimeline})
		}
	}
	for _, q := range queries {
		if err := s.byEvidence(ctx, q); err != nil {
			return err
		}
	}
	for _, state := range openStates {
		if err := s.walk(ctx, s.filter(state)); err != nil {
			return err
		}
	}
	return nil
}

// byEvidence reads the claims that entries name, the newest first.
func (s *selection) byEvidence(ctx context.Context, q deliverylog.Query) error {
	if s.service.Evidence == nil {
		return nil
	}
	q.Namespace = s.service.Namespace
	entries, err := s.service.Evidence.Find(ctx, q)
	if err != nil {
		return err
	}
	known := map[lock.Key][]deliverylog.Entry{}
	var keys []lock.Key
	for _, e := range slices.Backward(entries) {
		if known[e.Key] == nil {
			keys = append(keys, e.Key)
		}
		known[e.Key] = append(known[e.Key], e)
	}
	return s.read(ctx, keys, known)
}

// read offers the claims with these keys until a page is full. An event that was only
// observed has none, and is offered as absent.
func (s *selection) read(ctx context.Context, keys []lock.Key, known map[lock.Key][]deliverylog.Entry) error {
	observed := func(e deliverylog.Entry) bool { return e.Result == string(outcome.Observed) }
	taken := 0
	for some := range slices.Chunk(keys, 64) {
		records, err := s.service.Store.Read(ctx, some)
		if err != nil {
			return err
		}
		for i, r := range records {
			if !r.Exists() {
				if !slices.ContainsFunc(known[some[i]], observed) {
					continue
				}
				r = absent(some[i], known[some[i]])
			}
			if s.selects(&r) && s.take(&r) {
				taken++
			}
		}
		if taken > s.q.Limit {
			break
		}
	}
	return nil
}

// byListing asks the catalog, state by state.
func (s *selection) byListing(ctx context.Context) error {
	list := s.walk
	if s.q.Sort == SortNewest && s.totals == nil {
		list = s.newest
	}
	states := s.states
	if states == nil {
		states = []lock.State{lock.StateNone}
	}
	for _, state := range states {
		for _, f := range s.byText(s.filter(state)) {
			if err := list(ctx, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// A listing is what the catalog is asked, and which of the records that come count.
type listing struct {
	lock.Filter
	counts func(*lock.Record) bool
}

func (s *selection) filter(state lock.State) listing {
	q := &s.q
	f := lock.Filter{
		Namespace: s.service.Namespace, Scope: q.Scope, State: state, TextPart: q.Part, Tag: q.Tag, Why: q.Why,
		SeenWithin: q.SeenWithin, NotSeenFor: q.NotSeenFor, Recent: q.Quick,
	}
	if state == lock.StateNewer {
		f.State, f.Newer = lock.StateNone, true
	}
	return listing{f, s.selects}
}

// byText leaves the search for Text among all claims to the store, which is asked for the
// key and for each tag apart. A record that several listings have counts in the first.
func (s *selection) byText(l listing) []listing {
	if s.q.Text == "" || slices.Contains(openStates, l.State) {
		return []listing{l}
	}
	var listings []listing
	for i := range 1 + len(s.textTags) {
		f := l.Filter
		if i == 0 {
			f.TextPart = s.q.Text
		} else {
			f.Tag = s.textTags[i-1]
		}
		listings = append(listings, listing{f, func(r *lock.Record) bool { return s.textHit(r) == i && s.selects(r) }})
	}
	return listings
}

// walk goes through a listing in the store's order: all of it, unless that is the page's
// order too and nothing is summed up.
func (s *selection) walk(ctx context.Context, l listing) error {
	short := s.q.Sort == "" && s.totals == nil
	after, taken := lock.Cursor{}, 0
	if short && s.after != nil {
		after = s.after.Cursor
	}
	for {
		found, err := s.service.Catalog.List(ctx, l.Filter, after, listPage)
		if err != nil {
			return err
		}
		for i := range found {
			r := &found[i]
			after = (lock.Cursor{Scope: r.Scope, Digest: r.Digest})
			if l.counts(r) && s.take(r) {
				taken++
			}
		}
		if len(found) < listPage || short && taken > s.q.Limit {
			return nil
		}
	}
}

// newest lets the store sort. It has no cursor for that order, and is asked for more until
// what it returns reaches past the page.
func (s *selection) newest(ctx context.Context, l listing) error {
	l.Newest = true
	for limit := s.q.Limit + 256; ; limit = min(4*limit, mostNewest) {
		found, err := s.service.Catalog.List(ctx, l.Filter, lock.Cursor{}, limit)
		if err != nil {
			return err
		}
		ended := len(found) < limit || s.q.ChangedWithin > 0 && found[limit-1].Written > s.q.ChangedWithin
		found = slices.DeleteFunc(found, func(r lock.Record) bool { return !l.counts(&r) || !s.ahead(s.position(&r)) })
		if ended || len(found) > s.q.Limit {
			for i := range found {
				s.take(&found[i])
			}
			return nil
		}
		if limit == mostNewest {
			return malformed("after", "the newest are paged %d claims deep; a time narrows them, and other sorts have no end", mostNewest)
		}
	}
}
