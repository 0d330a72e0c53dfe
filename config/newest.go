package config

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/config/order"
	"oncegate/keyextract"
)

// compileNewest compiles newest_by into rules.
func (l *loader) compileNewest(field string, spec *newestSpec, tags map[string]keyextract.Selector, rules *order.Rules) {
	if spec == nil {
		return
	}
	l.oneOf(field+".on_older", spec.Older, string(order.Forward), string(order.Hold), string(order.Discard))
	rules.Newest = &order.Comparison{Of: value(spec.Object), Types: spec.Types, Zone: l.zone(field+".timezone", spec.Zone), Older: order.OlderPolicy(or(spec.Older, string(order.Forward)))}
	if rules.Newest.Older == order.Discard && len(spec.Types) == 0 {
		l.errorf(field+".on_older", "discard is safe only if a newer event contains all the data of an older one; list the event types "+
			"that contain the object's complete state, such as types: [orders/updated]")
	}
	switch eventType := cmp.Or(spec.Type, typeTag(tags)); {
	case spec.Value == nil:
		l.errorf(field+".value", "is missing; select a value that increases with each change to the object, such as value: {json: /updated_at}")
	case eventType == nil:
		l.errorf(field+".type", "is missing; events are compared by type, so select it, such as type: {json: /type}, or use type: {const: all}")
	default:
		rules.Named = l.compileNamed(field, map[string]keyextract.Selector{order.NameType: *eventType, order.NameStamp: *spec.Value})
		rule := selectorSource(spec.Value) + value(spec.Zone) + strings.Join(slices.Sorted(slices.Values(spec.Types)), "\n")
		rules.Newest.Rule = fmt.Sprintf("%.8x ", sha256.Sum256([]byte(rule)))
	}
}

// selectorSource describes where a selector reads its value. The result is hashed into
// stored data, so its format must not change.
func selectorSource(p *keyextract.Selector) string {
	place := strings.Join([]string{p.JSON, p.Header, p.Query, p.Form, p.XML, p.Path}, "\n")
	for i := range p.First {
		place += selectorSource(&p.First[i])
	}
	return place
}

// typeTag returns the selector of the tag that contains the event type, or nil.
func typeTag(tags map[string]keyextract.Selector) *keyextract.Selector {
	for _, name := range []string{"type", "topic", "event"} {
		if selector, ok := tags[name]; ok {
			return &selector
		}
	}
	return nil
}

// compileNamed compiles named selectors and records their errors under field.
func (l *loader) compileNamed(field string, selectors map[string]keyextract.Selector) *keyextract.Rules {
	rules, err := keyextract.Compile(keyextract.Spec{Named: selectors})
	errs, _ := errors.AsType[keyextract.SpecErrors](err) // the only error type that Compile returns
	for _, f := range errs {
		l.errorf(field+strings.TrimPrefix(f.Field, "named"), "%s", f.Msg)
	}
	return rules
}

func (l *loader) zone(field string, name *string) *time.Location {
	if name == nil {
		return nil
	}
	if t, err := time.Parse("-07:00", *name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(*name, offset)
	}
	zone, err := time.LoadLocation(*name)
	if err != nil || *name == "" || zone == time.Local {
		l.errorf(field, "must be UTC, an offset such as +02:00, or a name in this machine's time zone database such as Europe/Amsterdam")
	}
	return zone
}
