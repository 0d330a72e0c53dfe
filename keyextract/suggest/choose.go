package suggest

import (
	"math"
	"slices"
	"strings"
)

// guessEvents decides which captured deliveries belong to the same event, and sets their
// event names accordingly. Deliveries are grouped if they differ only in fields that may
// change on a retry.
func (s *survey) guessEvents() {
	for i, one := range s.observations {
		one.event = one.name
		if first := slices.IndexFunc(s.observations[:i], func(other *observation) bool { return s.sameEvent(one, other) }); first >= 0 {
			one.event = s.observations[first].event
		}
	}
}

func (s *survey) sameEvent(a, b *observation) bool {
	differ, agree := map[role]bool{}, map[role]bool{}
	readable := false
	for name, f := range s.fields {
		inBody := f.Selector.Header+f.Selector.Query == ""
		readable = readable || inBody && f.role != digest
		switch {
		case a.values[name] == b.values[name]:
			agree[f.role] = agree[f.role] || inBody && a.values[name] != ""
		case inBody || f.role != content: // ignore unrecognized headers, which often vary
			differ[f.role] = true
		}
	}
	switch {
	case differ[eventID], differ[kind], differ[objectID], differ[digest] && !readable:
		return false
	case agree[eventID]: // any other ID must then identify the delivery
		return true
	}
	return !differ[plainID] && !differ[eventTime] && !differ[content] && !differ[boolean]
}

// A proposed key combines at most maxParts of the maxCandidates most likely fields.
const maxParts, maxCandidates = 4, 24

// choose returns the fields to propose as the event key, or nil if no combination works.
// Together, their values must be the same in all deliveries of an event and differ between
// events. Of such combinations, choose prefers the lowest total Field.cost. The argument
// must be sorted by that cost.
func (s *survey) choose(all []*Field) (best []*Field) {
	stable := slices.DeleteFunc(slices.Clone(all), func(f *Field) bool { return f.Split != nil || f.role >= boolean })
	// If some ID field varies between the captured deliveries, drop the ID fields that never
	// vary. They probably identify an account or endpoint, not an event.
	if slices.ContainsFunc(stable, func(f *Field) bool { return f.role.identifies() && f.varies }) {
		stable = slices.DeleteFunc(stable, func(f *Field) bool { return f.role.identifies() && !f.varies })
	}
	rank := 0
	stable = slices.DeleteFunc(stable, func(f *Field) bool { rank++; return rank > maxCandidates && f.Shared != nil })
	least := math.MaxInt
	var extend func(key, rest []*Field, cost int)
	extend = func(key, rest []*Field, cost int) {
		if total := cost + missingIDCost(key); total < least && s.fits(key) {
			best, least = slices.Clone(key), total
		}
		for i, f := range rest {
			if len(key) < maxParts && cost+f.cost() < least {
				extend(append(key, f), rest[i+1:], cost+f.cost())
			}
		}
	}
	extend(nil, stable, 0)
	// If the key uses the ID of an object, such as an order, add the event type. One order
	// can have several events (paid, refunded), even if the captured deliveries show only
	// one.
	if i := slices.IndexFunc(stable, is(kind)); i >= 0 && slices.ContainsFunc(best, is(objectID)) && !slices.ContainsFunc(best, is(kind)) {
		best = slices.Insert(best, 0, stable[i])
	}
	return best
}

func (s *survey) fits(key []*Field) bool {
	shared, _ := s.try(key...)
	return shared == nil && slices.ContainsFunc(key, func(f *Field) bool { return !f.Selector.Optional })
}

// missingIDCost returns a ranking penalty for a candidate key that contains neither an ID
// nor a hash of the body. Such a key may tell the captured events apart only by chance.
func missingIDCost(key []*Field) int {
	if slices.ContainsFunc(key, func(f *Field) bool { return f.role.identifies() || f.role == digest }) {
		return 0
	}
	if slices.ContainsFunc(key, is(content)) { // may be an ID with an unrecognized name
		return int(content)
	}
	return int(digest)
}

func is(r role) func(*Field) bool { return func(f *Field) bool { return f.role == r } }

// warnings lists the ways in which the proposed key could be wrong, even though it works for
// the captured deliveries.
func warnings(key []*Field, events, observations int, guessed bool) (all []string) {
	if events < 2 {
		all = append(all, "all captured requests belong to one event; capture other events to check that their keys differ")
	}
	if events == observations {
		all = append(all, "the captured requests include no retry; to check that the key stays the same, respond to a delivery with 500 and capture the retry")
	}
	for _, f := range key {
		switch f.role {
		case objectID:
			all = append(all, f.name+" seems to identify an object, not an event; two similar events for one object (such as two refunds) would share the key")
		case plainID:
			all = append(all, f.name+" must identify the event, not an object such as an order; capture two events for one object to check")
		case deliveryID, timestamp:
			all = append(all, f.name+" changes on each retry with some providers; in that case one event would have two keys")
		case content:
			all = append(all, f.name+" is not named like an ID, and may differ between these events only by chance")
		case digest:
			all = append(all, f.name+" treats two events with identical content as duplicates")
		}
		if guessed && f.role.identifies() && f.Shared != nil {
			all = append(all, strings.Join(f.Shared, " and ")+" have the same "+f.name+" but were treated as two events; if they are one event, it would have two keys")
		}
		if f.Selector.Header != "" {
			all = append(all, f.name+" may not be signed; run `oncegate providers check` to find out")
		}
	}
	return all
}
