package configfile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"oncegate/internal/strictyaml"
)

// A place is a part of the configuration file that contains policy settings.
type place string

const (
	atTop   place = "top"
	onRoute place = "route"
	onQueue place = "queue"
	onScope place = "scope"
)

var placeNames = map[place]string{atTop: "at the top level", onRoute: "on a route", onQueue: "on a queue", onScope: "on a scope"}

// A setting is one field of a spec type, with its value. The package comment describes the
// tags that it can have.
type setting struct {
	name  string
	tag   reflect.StructTag
	value reflect.Value
}

// settingsOf returns the settings of the struct that spec points to, including those of
// embedded structs.
func settingsOf(spec any) (settings []setting) {
	v := reflect.ValueOf(spec).Elem()
	for _, f := range reflect.VisibleFields(v.Type()) {
		if name := strictyaml.Name(f); name != "" {
			settings = append(settings, setting{name: name, tag: f.Tag, value: v.FieldByIndex(f.Index)})
		}
	}
	return settings
}

// findSetting returns the named setting of the struct that spec points to.
func findSetting(spec any, name string) (setting, bool) {
	for _, s := range settingsOf(spec) {
		if s.name == name {
			return s, true
		}
	}
	return setting{}, false
}

// allowed reports whether the setting may appear in the given place.
func (s setting) allowed(at place) bool {
	places, limited := s.tag.Lookup("in")
	return !limited || slices.Contains(strings.Fields(places), string(at))
}

// places describes where a setting with an "in" tag may appear.
func (s setting) places() string {
	var names []string
	for at := range strings.FieldsSeq(s.tag.Get("in")) {
		names = append(names, placeNames[place(at)])
	}
	return alternatives(names)
}

// alternatives joins words as in "a, b or c".
func alternatives(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

func scalarNode(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// parseTag converts text from one of the setting's tags to the setting's type. It panics if
// the tag is invalid.
func (s setting) parseTag(text string) reflect.Value {
	parsed := reflect.New(s.value.Type())
	if errs := strictyaml.Decode(scalarNode(text), parsed.Interface(), strictyaml.Options{Field: s.name}); errs != nil {
		panic(fmt.Sprintf("config: invalid struct tag: %v", errs))
	}
	return parsed.Elem()
}

// applyDefaults gives the top-level settings that are not set the value of their default tag.
func (l *loader) applyDefaults() {
	for _, s := range settingsOf(&l.top) {
		text, hasDefault := s.tag.Lookup("default")
		if hasDefault && !l.top.has(s) {
			s.value.Set(s.parseTag(text))
		}
	}
	if l.store.URL == nil && !l.hasError("store") {
		l.store.URL = new("sqlite")
	}
}

// A section is a pointer to the spec of the top level, a route, a queue or a scope.
type section interface{ policy() *policySpec }

// checkSettings validates each of a section's own settings separately. In errors, prefix
// (such as "routes.stripe.") is put before the setting's name.
func (l *loader) checkSettings(prefix string, at place, spec section) {
	for _, s := range settingsOf(spec) {
		if spec.policy().has(s) {
			l.checkTags(prefix+s.name, at, s)
		}
	}
	l.checkLists(prefix, spec.policy())
}

// checkTags validates a setting against its in, oneof and range tags.
func (l *loader) checkTags(field string, at place, s setting) {
	if !s.allowed(at) {
		l.errorf(field, "cannot be set %s; set it %s", placeNames[at], s.places())
		return
	}
	v := reflect.Indirect(s.value)
	if words, ok := s.tag.Lookup("oneof"); ok {
		l.oneOf(field, new(v.String()), strings.Fields(words)...)
	}
	if low, high, ok := strings.Cut(s.tag.Get("range"), " "); ok {
		lowest := reflect.Indirect(s.parseTag(low)).Int()
		highest := reflect.Indirect(s.parseTag(high)).Int()
		if v.Int() < lowest || v.Int() > highest {
			l.errorf(field, "must be between %s and %s", low, high)
		}
	}
}
