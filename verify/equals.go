package verify

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// equalsRules is a compiled Spec.Equals. It checks facts that a signature alone does not
// prove, such as which account an event belongs to.
type equalsRules []equalsRule

type equalsRule struct {
	location location
	values   []string
}

func compileEquals(equals, params map[string]string) (equalsRules, error) {
	var all equalsRules
	for _, name := range slices.Sorted(maps.Keys(equals)) {
		at, err := parseValueLocation(name)
		if err != nil {
			return nil, fmt.Errorf("equals: %w", err)
		}
		text := expandParams(equals[name], params)
		if text == "*" && equals[name] != text {
			continue
		}
		values := strings.Fields(text)
		if len(values) == 0 || strings.Contains(text, "{param:") {
			return nil, fmt.Errorf("equals: %s: a parameter is not set", name)
		}
		all = append(all, equalsRule{at, values})
	}
	return all, nil
}

// patternRules is a compiled Spec.Patterns.
type patternRules []patternRule

type patternRule struct {
	location location
	form     *regexp.Regexp // matches the whole value
	joined   *regexp.Regexp // matches the name and value inside {fields}
}

func compilePatterns(patterns map[string]string, f *Fields) (patternRules, error) {
	var all patternRules
	for _, name := range slices.Sorted(maps.Keys(patterns)) {
		at, err := parseValueLocation(name)
		if err != nil {
			return nil, fmt.Errorf("patterns: %w", err)
		}
		form, err := regexp.Compile(`^(?:` + patterns[name] + `)$`)
		if err != nil {
			return nil, fmt.Errorf("patterns: %s: %w", name, err)
		}
		s := patternRule{location: at, form: form}
		if f != nil && at.kind == "form" {
			s.joined = regexp.MustCompile(regexp.QuoteMeta(at.arg+f.Pair) + `(?:` + patterns[name] + `)`)
		}
		all = append(all, s)
	}
	return all, nil
}

// check returns an error if a value does not match its pattern.
func (rules patternRules) check(s *scope) error {
	for _, one := range rules {
		text, err := s.value(segment{kind: one.location.kind, arg: one.location.arg})
		switch {
		case errors.Is(err, errAbsent):
			if err := one.checkAbsent(s); err != nil {
				return err
			}
		case err != nil:
			return err
		case !one.form.MatchString(text):
			return &Error{Kind: Malformed, Location: one.location.String(), Detail: "does not match the pattern required for this signed value"}
		}
	}
	return nil
}

// checkAbsent is called if the rule's field is missing. It rejects the form if the field's
// name and value nevertheless appear in the signed text. If fields are joined without
// separators, an attacker can hide one by changing a=1&b=2 to a=1b2, which has the same
// signature.
func (r *patternRule) checkAbsent(s *scope) error {
	if r.joined == nil {
		return nil
	}
	var text bytes.Buffer
	if err := s.r.reserve("form", signedCost*len(s.r.Body)); err != nil {
		return err
	}
	err := s.fields.write(&text, s.r)
	if err == nil && r.joined.Match(text.Bytes()) {
		err = &Error{Kind: Malformed, Location: r.location.String(), Detail: "is missing from the form but appears in the signed text"}
	}
	return err
}

// check returns an error if a value is not one of the allowed values.
func (rules equalsRules) check(s *scope) error {
	for _, p := range rules {
		text, err := p.location.one(s)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(p.values, func(v string) bool { return subtle.ConstantTimeCompare([]byte(v), []byte(text)) == 1 }) {
			return &Error{Kind: Mismatch, Location: p.location.String(), Detail: "does not match the value configured for the route"}
		}
	}
	return nil
}
