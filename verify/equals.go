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

// A pinList has places that must hold one of some values: what a signature alone
// doesn't say, such as whose topic it was.
type pinList []pin

type pin struct {
	place  place
	values []string
}

func compileEquals(equals, params map[string]string) (pinList, error) {
	var all pinList
	for _, name := range slices.Sorted(maps.Keys(equals)) {
		at, err := parseValuePlace(name)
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
		all = append(all, pin{at, values})
	}
	return all, nil
}

// A shapeList has places whose value must look like something.
type shapeList []shape

type shape struct {
	place  place
	form   *regexp.Regexp // the whole value
	joined *regexp.Regexp // name and value, as {fields} joins them
}

func compileShapes(shapes map[string]string, f *Fields) (shapeList, error) {
	var all shapeList
	for _, name := range slices.Sorted(maps.Keys(shapes)) {
		at, err := parseValuePlace(name)
		if err != nil {
			return nil, fmt.Errorf("shapes: %w", err)
		}
		form, err := regexp.Compile(`^(?:` + shapes[name] + `)$`)
		if err != nil {
			return nil, fmt.Errorf("shapes: %s: %w", name, err)
		}
		s := shape{place: at, form: form}
		if f != nil && at.kind == "form" {
			s.joined = regexp.MustCompile(regexp.QuoteMeta(at.arg+f.Pair) + `(?:` + shapes[name] + `)`)
		}
		all = append(all, s)
	}
	return all, nil
}

// check refuses a delivery in which a value can't be what its sender wrote there.
func (all shapeList) check(s *scope) error {
	for _, one := range all {
		text, err := s.value(segment{kind: one.place.kind, arg: one.place.arg})
		switch {
		case errors.Is(err, errAbsent):
			if err := one.absent(s); err != nil {
				return err
			}
		case err != nil:
			return err
		case !one.form.MatchString(text):
			return &Error{Kind: Malformed, Place: one.place.String(), Detail: "does not look like what its sender writes there, which the signature alone doesn't tell"}
		}
	}
	return nil
}

// absent refuses a form whose signed text holds the name and a value of a field
// that is not there: its borders were moved.
func (one *shape) absent(s *scope) error {
	if one.joined == nil {
		return nil
	}
	var text bytes.Buffer
	if err := s.r.room("form", signedCost*len(s.r.Body)); err != nil {
		return err
	}
	err := s.fields.write(&text, s.r)
	if err == nil && one.joined.Match(text.Bytes()) {
		err = &Error{Kind: Malformed, Place: one.place.String(), Detail: "is no field, but stands in the text that is signed"}
	}
	return err
}

// check refuses a delivery of which one place holds something else.
func (all pinList) check(s *scope) error {
	for _, p := range all {
		text, err := p.place.one(s)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(p.values, func(v string) bool { return subtle.ConstantTimeCompare([]byte(v), []byte(text)) == 1 }) {
			return &Error{Kind: Mismatch, Place: p.place.String(), Detail: "not what the route is set to"}
		}
	}
	return nil
}
