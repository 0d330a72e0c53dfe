package config

import (
	"slices"

	"oncegate/config/order"
	"oncegate/keyextract"
	"oncegate/provider"
)

// RunsLatest reports whether the route's deliveries are notifications, which have no event key.
func (r *Route) RunsLatest() bool { return r.Ordering != nil && r.Ordering.Latest }

// runsLatest is the route's word; else the preset's, unless the route has a key of its own.
func runsLatest(spec routeSpec, preset *provider.Preset) bool {
	if spec.Run != nil {
		return *spec.Run == "latest"
	}
	return preset != nil && preset.Run == "latest" && spec.Key == nil
}

// withoutKey returns rules for notifications: their tags. Rules must read something.
func withoutKey(rules keyextract.Spec) keyextract.Spec {
	return keyextract.Spec{Tags: rules.Tags, Named: map[string]keyextract.Part{"method": {Method: true}}}
}

// compileLatest completes rules for run: latest.
func (l *loader) compileLatest(c *Config, field string, spec routeSpec, tags map[string]keyextract.Part, r *Route, rules *order.Rules) {
	l.oneOf(field+".run", spec.Run, "each", "latest")
	rules.Latest = runsLatest(spec, r.Preset)
	if !rules.Latest {
		if value(spec.State) {
			l.fault(field+".state", "is for run: latest; remove it")
		}
		return
	}
	preset := value(r.Preset)
	if len(spec.Turn) == 0 && preset.Object != nil {
		kind := order.Kind{Name: r.ownKind(), Wait: r.Wait, Refuse: !r.NeverRetries}
		if r.Inbox.On {
			kind.Wait, kind.Refuse = defaultTurnWait, true
		}
		c.kind(kind)
		rules.Turn, rules.Kinds = l.compileTurn(c, field+".turn", []turnSpec{{Key: preset.Object}}, kind.Name, nil)
		rules.State = preset.State && r.Verifier != nil // it is the state of that object, and of no other
	}
	rules.State = or(spec.State, rules.State)
	if eventType := typeTag(tags); eventType != nil && !l.faulty(field+".tags") {
		rules.Named = l.named(field+".tags", map[string]keyextract.Part{order.NameType: *eventType})
	}
	l.checkLatest(field, spec, r, rules)
}

func (l *loader) checkLatest(field string, spec routeSpec, r *Route, rules *order.Rules) {
	constant := func(t turnSpec) bool {
		return !slices.ContainsFunc(t.Key, func(p keyextract.Part) bool { return p.Const == "" })
	}
	switch preset := value(r.Preset); {
	case spec.Key != nil || spec.Each != nil || spec.Guard != nil || spec.Caller != nil || spec.NewestBy != nil || spec.Witness != nil || preset.Each != "":
		l.fault(field+".run", "latest is for notifications, which are no events: it can't stand beside key, each, guard, caller, newest_by or witness")
	case rules.Turn == nil:
		l.fault(field+".turn", "is missing: run: latest needs to know what a notification is about, as in turn: {key: {form: id}}")
	case len(preset.Key) > 0 && !rules.State:
		l.fault(field+".run", "latest gives up the event keys of %s, and with them running each event once; if each body holds its object's whole state and only the last one matters, say state: true", r.Provider)
	case rules.State && r.Verifier == nil && !l.faulty(field):
		l.fault(field+".state", "would let a stranger's request take the place of a true one, since nothing is verified; remove it")
	case rules.State && slices.ContainsFunc(spec.Turn[:min(1, len(spec.Turn))], constant):
		l.fault(field+".state", "would let any notification take the place of any other, since turn names one object for all; name the object by its ID")
	}
}
