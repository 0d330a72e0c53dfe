package suggest

import (
	"math"
	"slices"
	"strings"
)

// guessEvents groups observations into one event if they differ only in fields that change
// on a retry.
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

// choose returns the lowest-cost combination of fields that is stable within each event and
// differs between events, or nil if there is none. all must be sorted by cost.
func (s *survey) choose(all []*Field) (best []*Field) {
	stable := slices.DeleteFunc(slices.Clone(all), func(f *Field) bool { return f.Split != nil || f.role >= boolean })
	// If some ID varies, the constant IDs probably identify an account or endpoint.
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
	// An object can have more kinds of event than the captures show, so add the event type.
	if i := slices.IndexFunc(stable, is(kind)); i >= 0 && slices.ContainsFunc(best, is(objectID)) && !slices.ContainsFunc(best, is(kind)) {
		best = slices.Insert(best, 0, stable[i])
	}
	return best
}

func (s *survey) fits(key []*Field) bool {
	shared, _ := s.try(key...)
	return shared == nil && slices.ContainsFunc(key, func(f *Field) bool { return !f.Selector.Optional })
}

// missingIDCost penalizes a key without an ID, which may match the captures only by chance.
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

// warnings lists the risks of a key that the captures cannot rule out.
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
