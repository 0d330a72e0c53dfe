package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// The store knows nothing about an observed event that never succeeded, or about a run without a
// claim. A search therefore adds to the store's matches those that only the delivery log reveals.

// A loggedEvent is an event's claim, which may be absent, with its entries in the delivery log.
type loggedEvent struct {
	claim   lock.Record
	entries []deliverylog.Entry // oldest first
}

// load reads the log entries of the given events, and their claims without the bodies. It leaves an
// error of the log in s.logErr.
func (s *search) load(ctx context.Context, keys []lock.Key) ([]loggedEvent, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	claims, err := lock.ReadWithoutBodies(ctx, s.svc.Store, keys)
	if err != nil {
		return nil, err
	}
	entries := s.entriesOf(ctx, keys)
	events := make([]loggedEvent, len(keys))
	for i, key := range keys {
		events[i] = loggedEvent{claims[i], entries[key]}
		events[i].claim.Key = key
	}
	return events, nil
}

// entriesOf is like [Service.entriesOf], but leaves the error in s.logErr. A search is still useful
// without the log.
func (s *search) entriesOf(ctx context.Context, keys []lock.Key) (entries map[lock.Key][]deliverylog.Entry) {
	if s.logErr == nil {
		entries, s.logErr = s.svc.entriesOf(ctx, keys)
	}
	return entries
}

// record returns the event's claim. If there is none, it returns a placeholder without a version.
func (l *loggedEvent) record() lock.Record {
	r := l.claim
	seen := false
	for i := range l.entries {
		e := &l.entries[i]
		age := time.Since(e.Last)
		arrivedAfterForget := r.State == lock.StateTombstone && e.NoClaim && age < r.Written
		if r.Exists() && !arrivedAfterForget {
			continue
		}
		if e.Text != "" {
			r.Text = e.Text
		}
		if e.EventTags != nil {
			r.Tags = e.EventTags
		}
		if r.Exists() || seen && e.Kind.Audited() {
			continue
		}
		r.FirstSeen = max(r.FirstSeen, time.Since(e.First))
		if !seen || age < r.LastSeen {
			r.LastSeen = age
			r.Written = age
		}
		seen = true
	}
	return r
}

// last returns the newest of the event's entries for which wanted is true, or nil.
func (l *loggedEvent) last(wanted func(*deliverylog.Entry) bool) (last *deliverylog.Entry) {
	for i := range l.entries {
		if e := &l.entries[i]; wanted(e) && (last == nil || !e.Last.Before(last.Last)) {
			last = e
		}
	}
	return last
}

// match returns the event if s selects it, and otherwise nil. If run is not nil, its time may stand
// in for that of the claim, which a run without the claim does not change.
func (s *search) match(l *loggedEvent, run *deliverylog.Entry) *match {
	r := l.record()
	selected := s.selects(&r, l.entries)
	if !selected && run != nil {
		seen := r
		seen.LastSeen = time.Since(run.Last)
		selected = s.selects(&seen, l.entries)
	}
	if !selected {
		return nil
	}
	return newMatch(&r)
}

// revealing returns the query for the log entries that can reveal a match, and a function that
// recognizes such entries. It returns a nil function if the store has every match.
func (s *search) revealing() (deliverylog.Query, func(*deliverylog.Entry) bool) {
	q := s.logQuery()
	switch {
	case s.svc.DeliveryLog == nil:
	case s.MayHaveEffect == EffectTwice:
		q.Reruns = true
		return q, (*deliverylog.Entry).ReachedApp
	case s.Status == "" && s.Cause == "" && !s.OnlyUnfinished():
		q.NoClaim = true
		return q, func(e *deliverylog.Entry) bool { return e.NoClaim }
	}
	return q, nil
}

// An anchor chooses the one log entry at which an event is listed.
type anchor bool

const (
	newestEntry anchor = false // sorts the events by their last change
	oldestEntry anchor = true  // keeps an event's place if it gets another entry
)

// collectLogged returns up to n matches that a scan of the store does not find. They are in the
// order of the log, newest first, and follow the cursor.
func (s *search) collectLogged(ctx context.Context, cursor position, at anchor, n int) (matches []*match, _ error) {
	q, reveals := s.revealing()
	for older := reveals != nil; older && s.logErr == nil; {
		var entries []deliverylog.Entry
		q.Until = cursor.time()
		entries, older, s.logErr = s.readLog(ctx, q, cursor)
		if len(entries) == 0 {
			break
		}
		end := entryPosition(&entries[len(entries)-1])
		if q.NoClaim && at == newestEntry { // that entry has the event's tags
			entries = slices.DeleteFunc(entries, s.rulesOut)
		}
		for chunk := range slices.Chunk(entries, eventsPerLoad) {
			events, err := s.load(ctx, keysOf(chunk))
			if err != nil {
				return nil, err
			}
			for i := range chunk {
				previous := cursor
				cursor = entryPosition(&chunk[i])
				if cursor == previous || !at.is(&chunk[i], &events[i], reveals, q.Since) {
					continue
				}
				if m := s.matchOutsideStore(&events[i], reveals); m != nil {
					m.Clock = m.Written - cursor.Rank // gives the match the entry's rank
					matches = append(matches, m)
				}
				if len(matches) == n {
					return matches, nil
				}
			}
		}
		cursor = end
	}
	return matches, ctx.Err()
}

// rulesOut reports whether the key and tags in e do not match, which saves loading its event.
func (s *search) rulesOut(e deliverylog.Entry) bool {
	return e.EventTags != nil && !s.matchesKeyAndTags(&lock.Record{Key: e.Key, Text: e.Text, Tags: e.EventTags})
}

// is reports whether e is the anchor among the event's revealing entries since the given time.
func (at anchor) is(e *deliverylog.Entry, l *loggedEvent, reveals func(*deliverylog.Entry) bool, since time.Time) bool {
	for i := range l.entries {
		other := &l.entries[i]
		if other.ID == e.ID || !reveals(other) || other.Last.Before(since) {
			continue
		}
		if at == newestEntry && other.Last.After(e.Last) || at == oldestEntry && other.Last.Before(e.Last) {
			return false
		}
	}
	return true
}

// matchOutsideStore returns the event if s selects it and a scan of the store does not.
func (s *search) matchOutsideStore(l *loggedEvent, reveals func(*deliverylog.Entry) bool) *match {
	if l.claim.Exists() && s.selects(&l.claim, nil) {
		return nil
	}
	if s.MayHaveEffect == EffectTwice {
		return s.match(l, l.last(reveals))
	}
	return s.match(l, nil)
}

func keysOf(entries []deliverylog.Entry) []lock.Key {
	keys := make([]lock.Key, len(entries))
	for i := range entries {
		keys[i] = entries[i].Key
	}
	return keys
}
