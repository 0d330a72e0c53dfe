package admin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

const (
	// logPage is the number of entries to fetch from the delivery log for a small page of events.
	logPage = 300
	// eventsPerLoad is the number of the entries' events to load at a time.
	eventsPerLoad = 64
	// maxLatestReads limits how often a list of the latest events fetches entries.
	maxLatestReads = 10
)

// throughLog reads the delivery log backwards. A Recent search fetches entries only once for each
// page, so that it is fast however few of them match.
func (s *search) throughLog(ctx context.Context) (Page, error) {
	if s.svc.DeliveryLog == nil && s.Result != "" {
		return Page{}, malformed("result", "the delivery log is disabled")
	}
	unlogged, err := s.unlogged(ctx)
	if err != nil {
		return Page{}, err
	}
	matches := s.pendingUnlogged(unlogged)
	if len(matches) > s.Limit {
		return Page{Events: s.events(matches), More: true, Next: s.position(matches[s.Limit-1], byChange).encode()}, nil
	}
	if s.svc.DeliveryLog == nil {
		return Page{Events: s.events(matches)}, nil
	}
	at := s.after
	if at.Order != byDelivery {
		at = logStart
	}
	for len(matches) < s.Limit {
		entries, older, err := s.entriesAfter(ctx, at)
		if err != nil {
			return Page{}, err
		}
		var used int
		if matches, used, err = s.fill(ctx, matches, unlogged, entries); err != nil {
			return Page{}, err
		}
		if !older && used == len(entries) {
			return Page{Events: s.events(matches)}, nil
		}
		at = entryPosition(&entries[used-1])
		if s.Recent {
			break
		}
	}
	page := Page{Events: s.events(matches), More: true, Next: at.encode()}
	if at != logStart {
		page.Reached = new(at.time())
	}
	return page, nil
}

// latest returns the events of the delivery log's newest entries, most recently changed first. The
// page is short if a few events account for thousands of those entries.
func (s *search) latest(ctx context.Context) (Page, error) {
	var matches []*match
	at := logStart
	more := true
	for reads := 0; more && len(matches) < s.Limit && reads < maxLatestReads; reads++ {
		entries, older, err := s.entriesAfter(ctx, at)
		if err != nil {
			return Page{}, err
		}
		var used int
		if matches, used, err = s.fill(ctx, matches, nil, entries); err != nil {
			return Page{}, err
		}
		more = older || used < len(entries)
		if more {
			at = entryPosition(&entries[used-1])
		}
	}
	events := s.events(matches)
	slices.SortStableFunc(events, func(a, b Event) int { return b.Changed.Compare(a.Changed) })
	return Page{Events: events, More: more, FromLog: true}, nil
}

// unlogged returns the matches that come first in a Recent search: those with Text as
// their key, and those in openStates. They can be older than the delivery log, or in the log of
// another replica. A list of simply the latest events does not need them.
func (s *search) unlogged(ctx context.Context) ([]*match, error) {
	filtered := s.Text != "" || s.Status != "" || s.Cause != "" || s.MayHaveEffect != ""
	wanted := filtered || s.svc.DeliveryLog == nil
	if !wanted || s.Result != "" {
		return nil, nil
	}
	byKey, err := s.lookUp(ctx, s.Text)
	if err != nil {
		return nil, err
	}
	for _, m := range byKey {
		m.Clock = m.Written + math.MaxInt64/2 // ranks the match first
	}
	open, _, err := s.collect(ctx, s.filters(openStates), lock.Cursor{}, max(maxSorted, s.Limit+1))
	all := distinct(append(byKey, open...))
	slices.SortFunc(all, func(a, b *match) int { return s.position(a, byChange).compare(s.position(b, byChange)) })
	return all, err
}

// pendingUnlogged returns the unlogged matches that earlier pages have not listed.
func (s *search) pendingUnlogged(unlogged []*match) []*match {
	if s.after.Order == byDelivery {
		return nil
	}
	return s.remaining(slices.Clone(unlogged), byChange)
}

// logStart is the position before that of any entry.
var logStart = position{Order: byDelivery, Rank: -math.MaxInt64}

// time returns the time of the entry that has position p.
func (p position) time() time.Time { return time.Unix(0, -int64(p.Rank)).UTC() }

func entryPosition(e *deliverylog.Entry) position {
	return position{Order: byDelivery, Rank: -time.Duration(e.Last.UnixNano()), Cursor: lock.Cursor{Scope: e.Key.Scope, Digest: e.Key.Digest}}
}

// logQuery returns the query for the log entries that have the search's scope and result, and are not
// older than its period.
func (s *search) logQuery() deliverylog.Query {
	q := deliverylog.Query{Namespace: s.svc.Namespace, Scope: s.Scope, Result: s.Result}
	if s.SeenWithin > 0 {
		q.Since = time.Now().Add(-s.SeenWithin)
	}
	return q
}

// entriesAfter returns some of the entries that follow the cursor, newest first.
//
// A Recent search looks for its text as a tag's value and then as a whole key, because the log has
// indexes for those. If neither exists, it gets all entries, whose events may still contain the
// text. Any other search must be complete, and the indexes lack some tags and all parts of keys.
func (s *search) entriesAfter(ctx context.Context, cursor position) (entries []deliverylog.Entry, older bool, err error) {
	all := s.logQuery()
	all.Until = cursor.time()
	if until := time.Now().Add(-s.NotSeenFor); s.NotSeenFor > 0 && until.Before(all.Until) {
		all.Until = until
	}
	queries := []deliverylog.Query{all}
	if text := cmp.Or(s.Key, s.Tag, s.Text); text != "" && s.Recent {
		tag := text
		if text == s.Text && len(s.textTags) > 0 {
			tag = s.textTags[0]
		}
		queries = nil
		for _, value := range spellings(tag[strings.Index(tag, "=")+1:]) {
			tagged := all
			tagged.TagValue = value
			queries = append(queries, tagged)
		}
		keyed := all
		for _, key := range s.svc.keys(s.Scope, text) {
			keyed.Digests = append(keyed.Digests, key.Digest)
		}
		queries = append(queries, keyed, all)
	}
	for _, q := range queries {
		entries, older, err = s.readLog(ctx, q, cursor)
		if err != nil || len(entries) > 0 {
			break
		}
	}
	return entries, older, err
}

// readLog returns the newest entries that match q and follow the cursor. If older is true, more
// may remain, and there is at least one entry.
func (s *search) readLog(ctx context.Context, q deliverylog.Query, cursor position) (_ []deliverylog.Entry, older bool, _ error) {
	for q.Limit = max(logPage, 2*s.Limit); ; q.Limit *= 2 {
		entries, err := s.svc.DeliveryLog.Find(ctx, q)
		if err != nil {
			return nil, false, err
		}
		slices.SortFunc(entries, func(a, b deliverylog.Entry) int { return entryPosition(&a).compare(entryPosition(&b)) })
		older = len(entries) == q.Limit
		if older {
			// The events of a batch share a time, and the limit may have cut off any of them.
			// Leave that time to the next query.
			oldest := entries[len(entries)-1].Last
			entries = slices.DeleteFunc(entries, func(e deliverylog.Entry) bool { return e.Last.Equal(oldest) })
		}
		entries = slices.DeleteFunc(entries, func(e deliverylog.Entry) bool { return !entryPosition(&e).follows(cursor) })
		if len(entries) > 0 || !older {
			return entries, older, nil
		}
	}
}

// fill appends the entries' events to matches until they fill a page, and reports how many entries
// it has used. The unlogged events are skipped, because they come first.
func (s *search) fill(ctx context.Context, matches, unlogged []*match, entries []deliverylog.Entry) (_ []*match, used int, _ error) {
	// A short list, such as the overview's, should not read claims that it has no room for.
	perLoad := min(max(s.Limit, lock.MaxFullRead), eventsPerLoad)
	for chunk := range slices.Chunk(entries, perLoad) {
		events, err := s.load(ctx, keysOf(chunk))
		if err != nil {
			return nil, 0, err
		}
		for i := range chunk {
			sameEvent := func(m *match) bool { return m.Key == chunk[i].Key }
			listed := slices.ContainsFunc(matches, sameEvent) || slices.ContainsFunc(unlogged, sameEvent)
			if m := s.matchAt(&chunk[i], &events[i]); m != nil && !listed {
				matches = append(matches, m)
			}
			used++
			if len(matches) == s.Limit {
				return matches, used, nil
			}
		}
	}
	return matches, used, nil
}

// matchAt returns the event of the entry e, or nil if s does not list the event at that entry. A
// Recent search without s.Result lists an event only at its last run or, if it has not run, its
// first delivery.
func (s *search) matchAt(e *deliverylog.Entry, l *loggedEvent) *match {
	forwarded := func(e *deliverylog.Entry) bool { return e.NoClaim || e.Result == string(outcome.Observed) }
	switch {
	case IsRejection(s.Result):
		return s.match(l, nil)
	case !l.claim.Exists() && l.last(forwarded) == nil:
		return nil // its claim has expired, or it was only rejected
	case !s.Recent || s.Result != "":
		return s.match(l, nil)
	case !isProgress(e) || !newestEntry.is(e, l, isProgress, time.Time{}):
		return nil
	}
	return s.match(l, e)
}

// isProgress reports whether e is about an event's first delivery, or a try to send it to the app.
func isProgress(e *deliverylog.Entry) bool {
	return isDelivery(e) && !e.Duplicate || e.Run != "" || e.ReachedApp()
}
