package suggest

import (
	"math"
	"slices"
	"strings"
)

// guessEvents takes sightings for one event that differ in nothing but what belongs
// to a try.
func (s *survey) guessEvents() {
	for i, one := range s.sightings {
		one.event = one.name
		if first := slices.IndexFunc(s.sightings[:i], func(other *sighting) bool { return s.sameEvent(one, other) }); first >= 0 {
			one.event = s.sightings[first].event
		}
	}
}

func (s *survey) sameEvent(a, b *sighting) bool {
	differ, agree := map[role]bool{}, map[role]bool{}
	readable := false
	for name, f := range s.fields {
		inBody := f.Part.Header+f.Part.Query == ""
		readable = readable || inBody && f.role != digest
		switch {
		case a.values[name] == b.values[name]:
			agree[f.role] = agree[f.role] || inBody && a.values[name] != ""
		case inBody || f.role != content: // unknown headers come and go
			differ[f.role] = true
		}
	}
	switch {
	case differ[eventID], differ[kind], differ[thingID], differ[digest] && !readable:
		return false
	case agree[eventID]: // an id beside it is the delivery's
		return true
	}
	return !differ[plainID] && !differ[moment] && !differ[content] && !differ[boolean]
}

// A key has at most maxParts, out of the maxCandidates likeliest fields.
const maxParts, maxCandidates = 4, 24

// choose returns the cheapest fields that together are the same within each event and
// differ between events; nil: there are none. All are sorted by cost.
func (s *survey) choose(all []*Field) (best []*Field) {
	stable := slices.DeleteFunc(slices.Clone(all), func(f *Field) bool { return f.Split != nil || f.role >= boolean })
	// An ID that never changes is an account's or an endpoint's, if there is one that does.
	if slices.ContainsFunc(stable, func(f *Field) bool { return f.role.identifies() && f.varies }) {
		stable = slices.DeleteFunc(stable, func(f *Field) bool { return f.role.identifies() && !f.varies })
	}
	rank := 0
	stable = slices.DeleteFunc(stable, func(f *Field) bool { rank++; return rank > maxCandidates && f.Shared != nil })
	least := math.MaxInt
	var extend func(key, rest []*Field, cost int)
	extend = func(key, rest []*Field, cost int) {
		if total := cost + anonymity(key); total < least && s.fits(key) {
			best, least = slices.Clone(key), total
		}
		for i, f := range rest {
			if len(key) < maxParts && cost+f.cost() < least {
				extend(append(key, f), rest[i+1:], cost+f.cost())
			}
		}
	}
	extend(nil, stable, 0)
	// More happens to a thing than these captures show.
	if i := slices.IndexFunc(stable, is(kind)); i >= 0 && slices.ContainsFunc(best, is(thingID)) && !slices.ContainsFunc(best, is(kind)) {
		best = slices.Insert(best, 0, stable[i])
	}
	return best
}

func (s *survey) fits(key []*Field) bool {
	shared, _ := s.try(key...)
	return shared == nil && slices.ContainsFunc(key, func(f *Field) bool { return !f.Part.Optional })
}

// anonymity is what it costs that a key holds no ID: then it fits by chance.
func anonymity(key []*Field) int {
	if slices.ContainsFunc(key, func(f *Field) bool { return f.role.identifies() || f.role == digest }) {
		return 0
	}
	if slices.ContainsFunc(key, is(content)) { // which may be an ID under a name that is not known here
		return int(content)
	}
	return int(digest)
}

func is(r role) func(*Field) bool { return func(f *Field) bool { return f.role == r } }

// doubts says what the captures can't show of a key.
func doubts(key []*Field, events, sightings int, guessed bool) (all []string) {
	if events < 2 {
		all = append(all, "all captures are of one event, so nothing shows that the key differs between events; capture others")
	}
	if events == sightings {
		all = append(all, "no capture is a retry, so nothing shows that the key stays the same; answer a delivery with 500 and capture the next")
	}
	for _, f := range key {
		switch f.role {
		case thingID:
			all = append(all, f.name+" seems to name a thing, not an event: if the same can happen to it twice (two refunds), two events would share the key")
		case plainID:
			all = append(all, f.name+" must be the event's ID, not that of an order or the like: capture two events about one thing")
		case deliveryID, stamp:
			all = append(all, f.name+" is new for each try with some providers: then one event would have two keys")
		case content:
			all = append(all, f.name+" is no ID by its name, and may tell these events apart by chance")
		case digest:
			all = append(all, f.name+" makes one event of two that are equal in every byte")
		}
		if guessed && f.role.identifies() && f.Shared != nil {
			all = append(all, strings.Join(f.Shared, " and ")+" agree in "+f.name+" and were taken for two events; if they are one, it would have two keys")
		}
		if f.Part.Header != "" {
			all = append(all, f.name+" may lie outside the signature; `oncegate providers check` tells")
		}
	}
	return all
}
