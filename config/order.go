package config

import (
	"errors"
	"maps"
	"slices"
	"time"

	"oncegate/config/order"
	"oncegate/keyextract"
)

const (
	defaultTurnWait = 3 * time.Second
	maxOrderRules   = 64
)

// compileObjects makes the kinds of object that the file has settings for.
func (l *loader) compileObjects(c *Config) {
	for _, name := range slices.Sorted(maps.Keys(l.top.Objects)) {
		if !routeName.MatchString(name) {
			l.fault("objects", "has an object whose name is not 1 to 64 letters, digits, - and _")
			continue
		}
		spec, field := l.top.Objects[name], "objects."+name
		between(l, field+".wait", spec.Wait, time.Millisecond, 10*time.Minute)
		l.oneOf(field+".after_wait", spec.AfterWait, "forward", "refuse")
		c.kind(order.Kind{Name: name, Wait: or(spec.Wait, defaultTurnWait), Refuse: value(spec.AfterWait) == "refuse"})
	}
}

// ObjectNames returns the names of the kinds of object.
func (c *Config) ObjectNames() (names []string) {
	for _, kind := range c.Objects {
		names = append(names, kind.Name)
	}
	return names
}

// kind returns the kind of object that has k's name, which is k if there was none.
func (c *Config) kind(k order.Kind) *order.Kind {
	for _, known := range c.Objects {
		if known.Name == k.Name {
			return known
		}
	}
	c.Objects = append(c.Objects, &k)
	return &k
}

// compileOrder compiles what a route says about order. Tags are the route's.
func (l *loader) compileOrder(c *Config, field string, spec routeSpec, tags map[string]keyextract.Part, r *Route) {
	rules := &order.Rules{}
	rules.Turn, rules.Kinds = l.compileTurn(c, field+".turn", spec.Turn, r.ownKind(), r.Rules)
	rules.Delay, rules.Delays = l.compileDelay(field+".delay", spec.Delay, r.Rules)
	l.compileNewest(field+".newest_by", spec.NewestBy, tags, rules)
	l.compileLatest(c, field, spec, tags, r, rules)
	if rules.Turn != nil || rules.Delay != nil || rules.Newest != nil || rules.Latest {
		r.Ordering = rules
	}
	if value(rules.Newest).Older == order.Hold && r.Record == RecordNone {
		r.Record = RecordUnsettled
	}
}

// ownKind names the objects of a route that says no name for them. It follows the scope, so
// that a route that is renamed finds its turns, queues and newest events as it finds its claims.
func (r *Route) ownKind() string {
	if routeName.MatchString(r.Scope) {
		return r.Scope
	}
	return r.Name
}

// compileTurn compiles rules that name objects: of the kind own, where they name none.
func (l *loader) compileTurn(c *Config, field string, specs []turnSpec, own string, events *keyextract.Rules) (*keyextract.Selector, []*order.Kind) {
	var cases []keyextract.Case
	var kinds []*order.Kind
	for i, spec := range specs {
		name := or(spec.Of, own)
		if !routeName.MatchString(name) {
			l.fault(item(field, i)+".of", "must name the kind of object in 1 to 64 letters, digits, - and _, as in of: order")
			return nil, nil
		}
		cases = append(cases, keyextract.Case{When: spec.When, Key: spec.Key, Also: spec.Also})
		kinds = append(kinds, c.kind(order.Kind{Name: name, Wait: defaultTurnWait}))
	}
	return l.selector(field, cases, events), kinds
}

func (l *loader) compileDelay(field string, specs []delaySpec, events *keyextract.Rules) (*keyextract.Selector, []time.Duration) {
	var cases []keyextract.Case
	var delays []time.Duration
	for i, spec := range specs {
		if spec.For == nil {
			l.fault(item(field, i)+".for", "is missing: say how long, as in for: 3s")
		}
		between(l, item(field, i)+".for", spec.For, 0, day)
		cases = append(cases, keyextract.Case{When: spec.When, Key: []keyextract.Part{{Const: "delay"}}})
		delays = append(delays, value(spec.For))
	}
	return l.selector(field, cases, events), delays
}

// selector returns nil where there are no cases, or faults.
func (l *loader) selector(field string, cases []keyextract.Case, events *keyextract.Rules) *keyextract.Selector {
	if len(cases) == 0 {
		return nil
	}
	if len(cases) > maxOrderRules {
		l.fault(field, "has more than %d rules", maxOrderRules)
	}
	s, err := keyextract.CompileSelector(cases, events)
	faults, _ := errors.AsType[keyextract.Faults](err) // it has no other errors
	for _, f := range faults {
		l.fault(field+f.Field, "%s", f.Msg)
	}
	return s
}
