// Package suggest proposes a key rule from captured deliveries.
//
// A key must be the same in all deliveries of an event and differ between events. With few
// captures, many fields, such as an amount, meet that test by chance. The package therefore
// uses the captures to rule fields out, and ranks the rest by name.
//
// A Proposal contains only the names of fields and captures, never captured values.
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

// A Capture is a delivery that the user saved as an example of the provider's requests.
type Capture struct {
	Name string
	// Event is a label that is the same for all deliveries of one event. If it is empty in
	// every Capture, Propose guesses which deliveries belong together.
	Event    string
	Delivery *delivery.Delivery
}

// A Field summarizes one field across all captures.
type Field struct {
	// Selector selects the field. It is optional if some captures lack the field.
	Selector keyextract.Selector
	// Shared and Split are counterexamples to using this field alone as the event key.
	// Shared names two deliveries of different events in which the field is equal. Split
	// names two deliveries of one event in which it differs. Each is nil if there is no such
	// pair.
	Shared, Split []string

	name    string
	role    role
	varies  bool
	retried bool // at least two of the captured requests belong to the same event
}

// A Proposal is a suggested key rule with its supporting analysis.
type Proposal struct {
	// Events lists the capture names, grouped by event. Guessed reports whether the groups
	// were guessed.
	Events  [][]string
	Guessed bool
	// Fields lists the fields that vary, with the best key candidate first.
	Fields []Field
	// Each locates the array of events if the deliveries are batches.
	Each string
	// Key is the suggested rule, or nil if no rule fits the captures.
	Key []keyextract.Selector
	// Warnings lists the risks that the user should check.
	Warnings []string
}

// An observation contains the field values of one captured delivery or, for a batch, of one
// item in it.
type observation struct {
	name, event string
	values      map[string]string // by the field's name
}

// A survey collects the fields and values found in all captured deliveries.
type survey struct {
	observations []*observation
	fields       map[string]*Field
}

// Propose compares the captures and suggests a key rule.
func Propose(captures []Capture) Proposal {
	p := Proposal{Each: batchOf(captures)}
	s := &survey{fields: map[string]*Field{}}
	for _, c := range captures {
		s.add(c, p.Each)
	}
	p.Guessed = !slices.ContainsFunc(s.observations, func(one *observation) bool { return one.event != "" })
	if p.Guessed {
		s.guessEvents()
	}
	p.Events = s.events()
	var all []*Field
	for _, name := range slices.Sorted(maps.Keys(s.fields)) {
		f := s.fields[name]
		f.Selector.Optional = slices.ContainsFunc(s.observations, func(one *observation) bool { return one.values[name] == "" })
		f.varies = slices.ContainsFunc(s.observations, func(one *observation) bool { return one.values[name] != s.observations[0].values[name] })
		f.retried = len(p.Events) < len(s.observations)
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
		p.Key = append(p.Key, f.Selector)
	}
	p.Warnings = warnings(key, len(p.Events), len(s.observations), p.Guessed)
	for _, f := range all {
		if f.role == plainID && f.Selector.Header == "" && f.Split != nil {
			p.Warnings = append(p.Warnings, strings.Join(f.Split, " and ")+" differ in "+f.name+" and would share the key; if they are two events, one would be lost")
		}
		if f.Selector.Digest != "" && f.Split != nil {
			p.Warnings = append(p.Warnings, "retries have different bodies, which oncegate may reject with status 409; if only a counter or timestamp changes, set on_mismatch: replay")
		}
	}
	return p
}

// add records the field values of the captured delivery c. If each is not empty, it locates
// the array of a batch, and every item is recorded separately.
func (s *survey) add(c Capture, each string) {
	if each == "" {
		one := s.observe(c.Name, c.Event)
		for _, f := range fields.Of(c.Delivery) {
			s.record(one, f)
		}
		sum := sha256.Sum256(c.Delivery.Body)
		s.record(one, fields.Field{Selector: keyextract.Selector{Digest: "body"}, Value: string(sum[:])})
		return
	}
	items := map[int]*observation{}
	for _, f := range fields.Of(c.Delivery) {
		if array, n, rest := cutItem(f.Selector); array == each {
			if items[n] == nil {
				items[n] = s.observe(c.Name+" item "+strconv.Itoa(n+1), "")
			}
			f.Selector = keyextract.Selector{JSON: rest}
			s.record(items[n], f)
		}
	}
}

func (s *survey) observe(name, event string) *observation {
	one := &observation{name, event, map[string]string{}}
	s.observations = append(s.observations, one)
	return one
}

func (s *survey) record(in *observation, f fields.Field) {
	name, role := fields.Name(f.Selector), roleOf(f)
	if role == transport || strings.TrimSpace(f.Value) == "" {
		return
	}
	if s.fields[name] == nil || f.Boolean {
		s.fields[name] = &Field{Selector: f.Selector, name: name, role: role}
	}
	in.values[name] = f.Value
}

func (s *survey) events() (events [][]string) {
	index := map[string]int{}
	for _, one := range s.observations {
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

// try tests a candidate key against the captured deliveries. shared names the first two
// deliveries of different events that would get the same key. split names the first two
// deliveries of one event that would get different keys. Both are nil if the key works.
func (s *survey) try(key ...*Field) (shared, split []string) {
	text := func(one *observation) (text string) {
		for _, f := range key {
			text += strconv.Quote(one.values[f.name])
		}
		return text
	}
	byKey, byEvent := map[string]*observation{}, map[string]*observation{}
	for _, one := range s.observations {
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

// cutItem splits p's JSON pointer at its first array index. For /events/2/id, it returns
// "/events", 2 and "/id". array has the syntax of Spec.Each, and is empty if the pointer
// does not lead into an array item.
func cutItem(p keyextract.Selector) (array string, n int, rest string) {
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

// batchOf guesses whether the captured deliveries are batches. If all of them have an array
// of events at the same location, it returns that location in the syntax of Spec.Each.
// Otherwise it returns "".
func batchOf(captures []Capture) (each string) {
	for _, c := range captures {
		all := fields.Of(c.Delivery)
		i := slices.IndexFunc(all, func(f fields.Field) bool {
			array, _, _ := cutItem(f.Selector)
			return array == "#" || strings.Count(array, "/") <= 2 && words(array).end("events notifications records batch notificationitems")
		})
		if i < 0 {
			return ""
		}
		array, _, _ := cutItem(all[i].Selector)
		if each != "" && each != array {
			return ""
		}
		each = array
	}
	return each
}
