package admin

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"math"
	"slices"
	"time"

	"oncegate/lock"
)

// An order is a way to arrange search results.
type order string

const (
	byDigest   order = "digest"   // by scope and digest, as the store lists them
	byChange   order = "change"   // the most recently changed first
	byDeadline order = "deadline" // by the time at which the sender stops retrying
	byDelivery order = "delivery" // the most recent entry of the delivery log first
)

// A position is an event's place in an order. The position of a page's last event is the cursor
// for the next page.
type position struct {
	Order order
	Rank  time.Duration
	lock.Cursor
	Listing lock.ListingID `json:",omitempty"` // the same for all pages of a search
}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.Rank, q.Rank), cmp.Compare(p.Scope, q.Scope), bytes.Compare(p.Digest[:], q.Digest[:]))
}

// follows reports whether p belongs on a page that starts after the cursor. If a list changes its
// order, because it has become too long to sort, it starts again.
func (p position) follows(cursor position) bool {
	return p.Order != cursor.Order || p.compare(cursor) > 0
}

func (p position) encode() string {
	text, _ := json.Marshal(p) // numbers, strings and a digest always marshal
	return base64.RawURLEncoding.EncodeToString(text)
}

// parsePosition is the inverse of encode. For "", it returns the start of a new listing.
func parsePosition(cursor string) (p position, _ error) {
	if cursor == "" {
		return position{Listing: lock.NewListingID()}, nil
	}
	text, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || json.Unmarshal(text, &p) != nil || p.Order == "" || !plainText(p.Scope) {
		return p, malformed("after", "it must be the 'next' cursor of an earlier page")
	}
	return p, nil
}

// noDeadline is a rank after that of any deadline.
const noDeadline = math.MaxInt64 / 4 * 3

// position returns m's place in an order. Ranks come from the store's clock, so a cursor remains
// valid later and on other replicas.
func (s *search) position(m *match, o order) position {
	p := position{Order: o, Cursor: m.Cursor(), Listing: s.after.Listing}
	changed, arrived := m.Clock-m.Written, m.Clock-m.FirstSeen
	switch scope := s.scope(m.Scope); {
	case o == byChange:
		p.Rank = -changed
	case o == byDeadline && scope.hasDeadline(&m.Record):
		p.Rank = arrived + scope.RetryWindow
	case o == byDeadline:
		p.Rank = noDeadline - changed
	}
	return p
}

// remaining removes the matches that belong on earlier pages.
func (s *search) remaining(matches []*match, o order) []*match {
	return slices.DeleteFunc(matches, func(m *match) bool { return !s.position(m, o).follows(s.after) })
}

// page sorts the matches, and returns those that follow the cursor. If there is another page, the
// matches must include at least one of its events.
func (s *search) page(matches []*match, o order) Page {
	matches = s.remaining(distinct(matches), o)
	slices.SortFunc(matches, func(a, b *match) int { return s.position(a, o).compare(s.position(b, o)) })
	page := Page{Events: s.events(matches), More: len(matches) > s.Limit}
	if page.More {
		page.Next = s.position(matches[s.Limit-1], o).encode()
	}
	return page
}
