package admin

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
)

// Orders of a listing.
const (
	SortDeadline = "deadline" // first what its sender gives up first
	SortNewest   = "newest"   // the last change first
	SortOldest   = "oldest"   // by the first delivery
)

// Sorts returns the orders there are.
func Sorts() []string { return []string{SortDeadline, SortNewest, SortOldest} }

// A position is a record's place in an order. It is made of the store's own moments, so
// that it is the same whenever and by whichever replica the record is listed.
type position struct {
	Sort string
	Rank time.Duration
	lock.Cursor
}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.Rank, q.Rank), cmp.Compare(p.Scope, q.Scope), bytes.Compare(p.Digest[:], q.Digest[:]))
}

func (p position) encode() string {
	text, _ := json.Marshal(p) // numbers, strings and a digest always marshal
	return base64.RawURLEncoding.EncodeToString(text)
}

type candidate struct {
	at     position
	record *lock.Record
	read   time.Time
}

// A selection makes one page of any number of records, which come in any order. It holds
// two pages' worth at most.
type selection struct {
	service  *Service
	q        Query
	states   []lock.State
	textTags []string
	scopes   map[string]*Scope
	// paged says that all records come from listings, which alone have positions that last.
	paged  bool
	after  *position // nil on the first page
	kept   []candidate
	totals *Totals // nil: nothing is summed up
}

func (svc *Service) newSelection(q Query) (s *selection, err error) {
	if err := q.check(); err != nil {
		return nil, err
	}
	if q.Route != "" {
		// Metrics name queues, and scopes of the claims API, as they do routes.
		q.Scope = svc.scopeOf(q.Route)
		if _, err := svc.route(q.Route); err != nil && svc.scope(q.Scope).orphaned {
			return nil, err
		}
	}
	s = &selection{service: svc, q: q, textTags: svc.textTags(&q), scopes: map[string]*Scope{}}
	if s.states, err = q.states(); err != nil {
		return nil, err
	}
	indexed := s.states != nil && !slices.ContainsFunc(s.states, func(state lock.State) bool {
		return state != lock.StateAccepted && !slices.Contains(openStates, state)
	})
	many := slices.Contains(s.states, lock.StateAccepted) && !q.Held && svc.longBacklogs() != nil
	s.paged = q.Result == "" && q.Key == "" && !q.ByTime && (indexed || !q.Quick)
	switch {
	case q.ByTime && !q.Totals:
		s.q.Sort = sortByTime
	case !s.paged && (q.After != "" || q.Totals):
		return nil, malformed("the question", "with key, result or quick there are neither totals nor a next page, and by_time has no totals")
	case !s.paged:
		s.q.Sort = cmp.Or(q.Sort, SortNewest)
	case q.Held:
		s.q.Sort = cmp.Or(q.Sort, SortDeadline)
	case many && q.Quick:
		s.q.Sort = ""
	}
	if s.paged && (q.Totals || indexed && !many && (s.q.Sort != "" || q.After == "")) {
		s.totals = &Totals{Groups: []Group{}}
	}
	if q.After != "" {
		s.after = &position{}
		text, err := base64.RawURLEncoding.DecodeString(q.After)
		if err != nil || json.Unmarshal(text, s.after) != nil || s.after.Scope == "" || !plainText(s.after.Scope) || s.after.Sort != s.q.Sort {
			return nil, malformed("after", "it must be the next of an earlier page in the same order")
		}
	}
	return s, nil
}

func (s *selection) scope(name string) *Scope {
	if s.scopes[name] == nil {
		s.scopes[name] = new(s.service.scope(name))
	}
	return s.scopes[name]
}

func (s *selection) selects(r *lock.Record) bool {
	inState := s.states == nil || slices.Contains(s.states, r.State) || r.Newer() && slices.Contains(s.states, lock.StateNewer)
	return inState && s.q.matches(r, s.scope(r.Scope)) && s.textHit(r) >= 0
}

// textHit says where a record has the query's Text first: 0 in its key, from 1 on as one of
// textTags; -1: nowhere.
func (s *selection) textHit(r *lock.Record) int {
	if strings.Contains(r.Text, s.q.Text) || !s.paged && has(r, s.q.Text) {
		return 0
	}
	for i, tag := range s.textTags {
		if slices.Contains(r.Tags, tag) {
			return 1 + i
		}
	}
	return -1
}

func (s *selection) position(r *lock.Record) position {
	p := position{Sort: s.q.Sort, Cursor: lock.Cursor{Scope: r.Scope, Digest: r.Digest}}
	clock := r.Clock
	if !s.paged {
		clock = 0 // what was read has none
	}
	switch scope := s.scope(r.Scope); {
	case p.Sort == SortNewest:
		p.Rank = r.Written - clock
	case p.Sort == SortOldest:
		p.Rank = clock - r.FirstSeen
	case p.Sort == SortDeadline && scope.hasDeadline(r):
		p.Rank = clock - r.FirstSeen + scope.RetryWindow
	case p.Sort == SortDeadline: // behind all deadlines, the newest first
		p.Rank = math.MaxInt64/4*3 + r.Written - clock
	}
	return p
}

func (s *selection) ahead(p position) bool { return s.after == nil || p.compare(*s.after) > 0 }

// take takes in a record that is selected, and reports whether it lies after the cursor.
func (s *selection) take(r *lock.Record) bool {
	now, at := time.Now(), s.position(r)
	if s.totals != nil {
		s.totals.add(r, s.scope(r.Scope), now)
	}
	if !s.ahead(at) {
		return false
	}
	light := *r
	light.AnswerBody = nil
	if r.Request != nil {
		light.Request = []byte{0}
	}
	s.kept = append(s.kept, candidate{at, &light, now})
	if len(s.kept) > 2*s.q.Limit+64 {
		s.trim()
	}
	return true
}

// trim keeps a page and one more. A record may have come twice: by two indexes, or in two
// states.
func (s *selection) trim() {
	slices.SortFunc(s.kept, func(a, b candidate) int { return a.at.compare(b.at) })
	seen := make(map[lock.Cursor]bool, len(s.kept))
	s.kept = slices.DeleteFunc(s.kept, func(c candidate) bool {
		if seen[c.at.Cursor] || len(seen) > s.q.Limit {
			return true
		}
		seen[c.at.Cursor] = true
		return false
	})
}

func (s *selection) page() Page {
	s.trim()
	page := Page{Claims: []Claim{}, More: len(s.kept) > s.q.Limit, Totals: s.totals}
	for _, c := range s.kept[:min(len(s.kept), s.q.Limit)] {
		page.Claims = append(page.Claims, s.service.claim(c.record, c.read))
	}
	if page.More && s.paged {
		page.Next = s.kept[s.q.Limit-1].at.encode()
	}
	return page
}
