// Package suggest proposes a key rule from captured deliveries.
//
// A key must be the same in all deliveries of one event, and differ between any two
// events. Of few captures that is true of many fields by chance, an amount for one. So
// the captures rule fields out, and among those that remain their names decide.
//
// Nothing in a Proposal is a value of a capture: it names fields and captures.
package suggest

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strconv"
	"strings"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/keyextract/fields"
)

// A Capture is one delivery.
type Capture struct {
	Name string
	// Event is the same for the deliveries of one event. Where no capture has one, it
	// is guessed which belong together.
	Event    string
	Delivery *delivery.Delivery
}

// A Field is what the captures show of one place.
type Field struct {
	// Part is the place; Optional where some captures have nothing there.
	Part keyextract.Part
	// Shared names two captures of different events that agree in it, and Split two
	// of one event that don't; nil where there are none.
	Shared, Split []string

	name   string
	role   role
	varies bool
}

// A Proposal is what the captures suggest.
type Proposal struct {
	// Events are the captures' names, by event. Guessed says that nobody said so.
	Events  [][]string
	Guessed bool
	// Fields are all that are not the same throughout, the likeliest part of a key first.
	Fields []Field
	// Each points to the array of events, where the deliveries are batches.
	Each string
	// Key is the rule; nil where no rule fits the captures.
	Key []keyextract.Part
	// Doubts are what a person has to look at.
	Doubts []string
}

// A sighting is an event as one delivery shows it.
type sighting struct {
	name, event string
	values      map[string]string // by the field's name
}

// A survey is the sightings of all captures.
type survey struct {
	sightings []*sighting
	fields    map[string]*Field
}

// Propose compares the captures.
func Propose(captures []Capture) Proposal {
	p := Proposal{Each: batchOf(captures)}
	s := &survey{fields: map[string]*Field{}}
	for _, c := range captures {
		s.add(c, p.Each)
	}
	p.Guessed = !slices.ContainsFunc(s.sightings, func(one *sighting) bool { return one.event != "" })
	if p.Guessed {
		s.guessEvents()
	}
	p.Events = s.events()
	var all []*Field
	for _, name := range slices.Sorted(maps.Keys(s.fields)) {
		f := s.fields[name]
		f.Part.Optional = slices.ContainsFunc(s.sightings, func(one *sighting) bool { return one.values[name] == "" })
		f.varies = slices.ContainsFunc(s.sightings, func(one *sighting) bool { return one.values[name] != s.sightings[0].values[name] })
		f.Shared, f.Split = s.try(f)
		all = append(all, f)
	}
	slices.SortStableFunc(all, func(a, b *Field) int { return a.cost() - b.cost() })
	for _, f := range all {
		if f.varies {
			p.Fields = append(p.Fields, *f)
		}
	}
	key := s.choose(all)
	for _, f := range key {
		p.Key = append(p.Key, f.Part)
	}
	p.Doubts = doubts(key, len(p.Events), len(s.sightings), p.Guessed)
	for _, f := range all {
		if f.role == plainID && f.Part.Header == "" && f.Split != nil {
			p.Doubts = append(p.Doubts, strings.Join(f.Split, " and ")+" differ in "+f.name+" and would share the key; if they are two events, one would be lost")
		}
	}
	return p
}

// add takes in a capture: as one sighting, or as one for each item of a batch.
func (s *survey) add(c Capture, each string) {
	if each == "" {
		one := s.sight(c.Name, c.Event)
		for _, f := range fields.Of(c.Delivery) {
			s.note(one, f)
		}
		sum := sha256.Sum256(c.Delivery.Body)
		s.note(one, fields.Field{Part: keyextract.Part{Digest: "body"}, Value: string(sum[:])})
		return
	}
	items := map[int]*sighting{}
	for _, f := range fields.Of(c.Delivery) {
		if array, n, rest := cutItem(f.Part); array == each {
			if items[n] == nil {
				items[n] = s.sight(c.Name+" item "+strconv.Itoa(n+1), "")
			}
			f.Part = keyextract.Part{JSON: rest}
			s.note(items[n], f)
		}
	}
}

func (s *survey) sight(name, event string) *sighting {
	one := &sighting{name, event, map[string]string{}}
	s.sightings = append(s.sightings, one)
	return one
}

func (s *survey) note(in *sighting, f fields.Field) {
	name, role := fields.Name(f.Part), roleOf(f)
	if role == transport || strings.TrimSpace(f.Value) == "" {
		return
	}
	if s.fields[name] == nil || f.Boolean {
		s.fields[name] = &Field{Part: f.Part, name: name, role: role}
	}
	in.values[name] = f.Value
}

func (s *survey) events() (events [][]string) {
	index := map[string]int{}
	for _, one := range s.sightings {
		if one.event == "" {
			one.event = one.name
		}
		if _, seen := index[one.event]; !seen {
			index[one.event], events = len(events), append(events, nil)
		}
		events[index[one.event]] = append(events[index[one.event]], one.name)
	}
	return events
}

// try takes fields for the key, and returns the first two sightings that would be
// taken for one event wrongly, and the first two that would be taken for two.
func (s *survey) try(key ...*Field) (shared, split []string) {
	text := func(one *sighting) (text string) {
		for _, f := range key {
			text += strconv.Quote(one.values[f.name])
		}
		return text
	}
	byKey, byEvent := map[string]*sighting{}, map[string]*sighting{}
	for _, one := range s.sightings {
		k := text(one)
		if other := byKey[k]; shared == nil && other != nil && other.event != one.event {
			shared = []string{other.name, one.name}
		}
		if other := byEvent[one.event]; split == nil && other != nil && text(other) != k {
			split = []string{other.name, one.name}
		}
		byKey[k], byEvent[one.event] = one, one
	}
	return shared, split
}

// cutItem takes apart a pointer that leads through an array, which it names as each
// does. Array is empty where it leads through none.
func cutItem(p keyextract.Part) (array string, n int, rest string) {
	steps := strings.Split(p.JSON, "/")
	for i, step := range steps[:len(steps)-1] {
		n, err := strconv.Atoi(step)
		if err != nil {
			continue
		}
		array = strings.Join(steps[:i], "/")
		switch {
		case p.Form != "":
			array = strings.TrimSuffix("form:"+p.Form+":"+array, ":")
		case array == "":
			array = "#"
		}
		return array, n, "/" + strings.Join(steps[i+1:], "/")
	}
	return "", 0, ""
}

// batchOf returns the array of events that all captures have; empty: there is none.
func batchOf(captures []Capture) (each string) {
	for _, c := range captures {
		all := fields.Of(c.Delivery)
		i := slices.IndexFunc(all, func(f fields.Field) bool {
			array, _, _ := cutItem(f.Part)
			return array == "#" || strings.Count(array, "/") <= 2 && words(array).end("events notifications records batch notificationitems")
		})
		if i < 0 {
			return ""
		}
		array, _, _ := cutItem(all[i].Part)
		if each != "" && each != array {
			return ""
		}
		each = array
	}
	return each
}
