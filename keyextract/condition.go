package keyextract

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A Match is a compiled Condition. It is immutable and safe for concurrent use.
type Match struct {
	all       []*Match
	selector  *selector
	in        []string
	equals    *string
	present   *bool
	matches   *regexp.Regexp
	onlyField bool
}

// CompileCondition validates and compiles condition. Any error is of type SpecErrors.
func CompileCondition(condition Condition) (*Match, error) {
	c := &compiler{}
	m := c.condition("", condition, 0)
	if len(c.errs) > 0 {
		return nil, c.errs
	}
	return m, nil
}

// maxConditionDepth bounds the nesting of All.
const maxConditionDepth = 8

func (c *compiler) condition(field string, condition Condition, depth int) *Match {
	s := condition.selector()
	if len(condition.All) > 0 {
		if len(s.sources()) > 0 || condition.In != nil || condition.Equals != nil || condition.Present != nil || condition.Matches != "" || condition.OnlyField {
			c.errorf(dotted(field, "all"), "cannot be combined with other settings; move them into the list")
		}
		if depth == maxConditionDepth {
			c.errorf(dotted(field, "all"), "is nested too deeply")
			return nil
		}
		m := &Match{}
		for i, each := range condition.All {
			m.all = append(m.all, c.condition(dotted(field, fmt.Sprintf("all[%d]", i)), each, depth+1))
		}
		return m
	}
	if len(condition.In) == 0 && condition.Equals == nil && condition.Present == nil && condition.Matches == "" {
		c.errorf(dotted(field, "in"), "the condition has no test; set in, equals, matches or present")
	}
	comparesValue := len(condition.In) > 0 || condition.Equals != nil
	if condition.Present != nil && !*condition.Present && comparesValue {
		c.errorf(dotted(field, "present"), "cannot be false when in or equals is set")
	}
	if condition.OnlyField && condition.Form == "" {
		c.errorf(dotted(field, "only_field"), "can only be used with form")
	}
	m := &Match{selector: c.selector(field, s, false), in: condition.In, equals: condition.Equals, present: condition.Present, onlyField: condition.OnlyField}
	if condition.Matches != "" {
		var err error
		if m.matches, err = regexp.Compile(`^(?:` + condition.Matches + `)$`); err != nil {
			c.errorf(dotted(field, "matches"), "%v", err)
		}
	}
	return m
}

func (c *Condition) selector() Selector {
	return Selector{JSON: c.JSON, Header: c.Header, Query: c.Query, Form: c.Form,
		XML: c.XML, Path: c.Path, Method: c.Method, As: c.As}
}

func dotted(field, name string) string {
	if field == "" {
		return name
	}
	return field + "." + name
}

// Matches reports whether doc satisfies the condition. It returns an *Error if a value
// cannot be read unambiguously. Evaluation of All stops at the first false condition.
func (m *Match) Matches(doc *Document) (bool, error) {
	ok, err := m.matchesItem(doc, item{})
	if err != nil {
		return false, err
	}
	return ok, nil
}

func (m *Match) matchesItem(doc *Document, from item) (bool, *Error) {
	for _, each := range m.all {
		if ok, err := each.matchesItem(doc, from); err != nil || !ok {
			return false, err
		}
	}
	if m.selector == nil {
		return true, nil
	}
	v, err := m.selector.read(doc, from)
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
	if m.onlyField {
		if fields, err := doc.formFields(); len(fields) != 1 {
			return false, err
		}
	}
	if len(m.in) == 0 {
		return true, nil
	}
	return v.readable() && slices.Contains(m.in, v.Text), nil
}

func (m *Match) readsItem() bool {
	if m.selector != nil && m.selector.readsItem() {
		return true
	}
	return slices.ContainsFunc(m.all, (*Match).readsItem)
}

// ReadsJSON reports whether the condition or a nested condition parses the body as JSON.
func (m *Match) ReadsJSON() bool {
	if m.selector != nil && m.selector.in == inJSON {
		return true
	}
	return slices.ContainsFunc(m.all, (*Match).ReadsJSON)
}

// MissesOtherCase reports whether the JSON body has a top-level member whose name differs only in
// case from one that the condition reads. Go and ASP.NET accept such a name, but the condition
// does not see it.
func (m *Match) MissesOtherCase(doc *Document) bool {
	if m.selector == nil {
		return slices.ContainsFunc(m.all, func(each *Match) bool { return each.MissesOtherCase(doc) })
	}
	if m.selector.in != inJSON || len(m.selector.path) == 0 {
		return false
	}
	body, err := doc.jsonBody()
	if err != nil || body.Kind() != '{' {
		return false
	}
	wanted := m.selector.path[0]
	for member := range body.Members() {
		name, _ := member.Text() // Matches rejects an invalid name
		if name != wanted && strings.EqualFold(name, wanted) {
			return true
		}
	}
	return false
}
