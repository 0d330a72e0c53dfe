package keyextract

import (
	"fmt"
	"regexp"
	"slices"
)

// A Match is a compiled Condition. It does not change and may be used
// concurrently.
type Match struct {
	all     []*Match
	part    *part
	in      []string
	equals  *string
	present *bool
	matches *regexp.Regexp
	alone   bool
}

// CompileCondition checks a Condition and makes it ready. Its error is of type
// Faults.
func CompileCondition(s Condition) (*Match, error) {
	c := &compiler{}
	m := c.condition("", s, 0)
	if len(c.faults) > 0 {
		return nil, c.faults
	}
	return m, nil
}

// maxConditionDepth bounds the nesting of All.
const maxConditionDepth = 8

func (c *compiler) condition(field string, s Condition, depth int) *Match {
	p := s.part()
	if len(s.All) > 0 {
		if len(p.places()) > 0 || s.In != nil || s.Equals != nil || s.Present != nil || s.Matches != "" || s.Alone {
			c.fault(dotted(field, "all"), "stands alone, without a place")
		}
		if depth == maxConditionDepth {
			c.fault(dotted(field, "all"), "nested too deep")
			return nil
		}
		m := &Match{}
		for i, each := range s.All {
			m.all = append(m.all, c.condition(dotted(field, fmt.Sprintf("all[%d]", i)), each, depth+1))
		}
		return m
	}
	if len(s.In) == 0 && s.Equals == nil && s.Present == nil && s.Matches == "" {
		c.fault(dotted(field, "in"), "say what is asked of the value: in, equals, matches or present")
	}
	if s.Present != nil && !*s.Present && (len(s.In) > 0 || s.Equals != nil) {
		c.fault(dotted(field, "present"), "what is not present can't equal anything")
	}
	if s.Alone && s.Form == "" {
		c.fault(dotted(field, "alone"), "is for a field of a form")
	}
	m := &Match{part: c.part(field, p, false), in: s.In, equals: s.Equals, present: s.Present, alone: s.Alone}
	if s.Matches != "" {
		var err error
		if m.matches, err = regexp.Compile(`^(?:` + s.Matches + `)$`); err != nil {
			c.fault(dotted(field, "matches"), "%v", err)
		}
	}
	return m
}

func (s *Condition) part() Part {
	return Part{JSON: s.JSON, Header: s.Header, Query: s.Query, Form: s.Form,
		XML: s.XML, Path: s.Path, Method: s.Method, As: s.As}
}

func dotted(field, name string) string {
	if field == "" {
		return name
	}
	return field + "." + name
}

// Holds reports whether the condition holds. Its error is an *Error of kind
// Malformed: a place that can't be read in one certain way. Members of All after
// the first that does not hold are not read.
func (m *Match) Holds(doc *Document) (bool, error) {
	ok, err := m.holdsIn(doc, item{})
	if err != nil {
		return false, err
	}
	return ok, nil
}

func (m *Match) holdsIn(doc *Document, from item) (bool, *Error) {
	for _, each := range m.all {
		if ok, err := each.holdsIn(doc, from); err != nil || !ok {
			return false, err
		}
	}
	if m.part == nil {
		return true, nil
	}
	v, err := m.part.read(doc, from)
	if err != nil {
		return false, err
	}
	if m.present != nil && *m.present != (v.Kind != 0) {
		return false, nil
	}
	if m.equals != nil && !(v.readable() && v.Text == *m.equals) {
		return false, nil
	}
	if m.matches != nil && !(v.readable() && m.matches.MatchString(v.Text)) {
		return false, nil
	}
	if m.alone {
		if fields, err := doc.formFields(); len(fields) != 1 {
			return false, err
		}
	}
	return len(m.in) == 0 || v.readable() && slices.Contains(m.in, v.Text), nil
}

func (m *Match) readsItem() bool {
	return m.part != nil && m.part.readsItem() || slices.ContainsFunc(m.all, (*Match).readsItem)
}

// ReadsJSON reports whether the condition, or one of those within, is asked of
// the body as JSON.
func (m *Match) ReadsJSON() bool {
	return m.part != nil && m.part.in == inJSON || slices.ContainsFunc(m.all, (*Match).ReadsJSON)
}
