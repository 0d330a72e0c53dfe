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
func (l *loader) compileNewest(field string, spec *newestSpec, tags map[string]keyextract.Part, rules *order.Rules) {
	if spec == nil {
		return
	}
	l.oneOf(field+".older", spec.Older, string(order.Forward), string(order.Hold), string(order.Discard))
	rules.Newest = &order.Comparison{Of: value(spec.Of), Among: spec.Among, Zone: l.zone(field+".zone", spec.Zone), Older: order.OlderPolicy(or(spec.Older, string(order.Forward)))}
	if rules.Newest.Older == order.Discard && len(spec.Among) == 0 {
		l.fault(field+".older", "discard loses what an event says unless a newer one says it too; list the types that carry the object's whole state, as in among: [orders/updated]")
	}
	switch eventType := cmp.Or(spec.Type, typeTag(tags)); {
	case spec.Value == nil:
		l.fault(field+".value", "is missing: say what grows with each change of the object, as in value: {json: /updated_at}")
	case eventType == nil:
		l.fault(field+".type", "is missing: only events of one type are compared; say where it stands, as in type: {json: /type}, or type: {const: all}")
	default:
		rules.Named = l.named(field, map[string]keyextract.Part{order.NameType: *eventType, order.NameStamp: *spec.Value})
		rule := placeOf(spec.Value) + value(spec.Zone) + strings.Join(slices.Sorted(slices.Values(spec.Among)), "\n")
		rules.Newest.Rule = fmt.Sprintf("%.8x ", sha256.Sum256([]byte(rule)))
	}
}

// placeOf says where a part is read, in words that stay the same from release to release.
func placeOf(p *keyextract.Part) string {
	place := strings.Join([]string{p.JSON, p.Header, p.Query, p.Form, p.XML, p.Path}, "\n")
	for i := range p.First {
		place += placeOf(&p.First[i])
	}
	return place
}

// typeTag returns the tag that holds an event's type; nil if there is none.
func typeTag(tags map[string]keyextract.Part) *keyextract.Part {
	for _, name := range []string{"type", "topic", "event"} {
		if part, ok := tags[name]; ok {
			return &part
		}
	}
	return nil
}

// named compiles parts that stand in a field under their names.
func (l *loader) named(field string, parts map[string]keyextract.Part) *keyextract.Rules {
	rules, err := keyextract.Compile(keyextract.Spec{Named: parts})
	faults, _ := errors.AsType[keyextract.Faults](err) // it has no other errors
	for _, f := range faults {
		l.fault(field+strings.TrimPrefix(f.Field, "named"), "%s", f.Msg)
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
		l.fault(field, "must be UTC, an offset such as +02:00, or a name in this machine's time zone database such as Europe/Amsterdam")
	}
	return zone
}
