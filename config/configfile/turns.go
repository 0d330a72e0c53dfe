package configfile

import (
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
)

// runTurns is the value of run for a route that only takes turns.
const runTurns = "turns"

func (s *routeSpec) takesTurns() bool { return value(s.Run) == runTurns }

// CutTurns parses the NAME in a flag such as --route NAME=PATH. It removes the suffix ":turns",
// which stands for run: turns, and reports whether the suffix was present.
func CutTurns(text string) (name string, turns bool) { return strings.CutSuffix(text, ":"+runTurns) }

// turnsPreset returns the parts of a preset that a route with run: turns uses, and the samples
// for `oncegate send`. p may be nil.
func turnsPreset(p *provider.Preset) *provider.Preset {
	if p == nil {
		return nil
	}
	return &provider.Preset{Name: p.Name, Title: p.Title, File: p.File, Lock: p.Lock, SenderTimeout: p.SenderTimeout, Sample: p.Sample, Probe: p.Probe}
}

// turnsMethods are the default methods of a route with run: turns. Some senders call back by GET.
var turnsMethods = []string{"POST", "GET", "PUT", "PATCH", "DELETE"}

// checkTurns rejects the settings that contradict run: turns.
func (l *loader) checkTurns(field string, spec routeSpec) {
	if !spec.takesTurns() {
		return
	}
	reject := func(reason string, names ...string) {
		for _, name := range names {
			if s, _ := findSetting(&spec, name); spec.has(s) {
				l.errorf(field+"."+name, "cannot be combined with run: turns, which %s; remove one of them", reason)
			}
		}
	}
	const noVerifying = "leaves verification to the app"
	reject(noVerifying, "secrets", "params", "test_key")
	if spec.Verify.Value != "none" {
		reject(noVerifying, "verify")
	}
	reject("uses no event keys", "key", "each", "secondary_key", "caller")
	if config.Mode(value(spec.Mode)) == config.ModeInbox {
		reject("stores nothing", "mode")
	}
	if spec.Agent.On() {
		reject("has no events to record", "agent")
	}
}

// compileTurns compiles the lock rules of a route with run: turns. They are the route's own, or
// else the preset's. There may be none.
func (l *loader) compileTurns(c *config.Config, field string, spec routeSpec, r *config.Route) {
	ordering := &config.Ordering{}
	rules := spec.lock.rules
	var events *keyextract.Rules
	if len(rules) == 0 && r.Preset != nil {
		ordering.FromPreset = true
		rules = lockRulesOf(r.Preset)
		// If the provider sends batches, its lock rules are relative to each event.
		events, _ = keyextract.Compile(l.preset(field, spec).KeySpec()) // nil if it has no key rule
	}
	ordering.Lock, ordering.Kinds = l.compileLock(c, field+".lock", rules, defaultKind(r), events)
	l.setLockDefaults(r, ordering.Kinds, false)
	for _, kind := range ordering.Kinds {
		kind.Reject = false
	}
	r.Ordering = ordering
}

// setIdentical sets r.Identical if the route's requests may have to take turns without a claim.
func (l *loader) setIdentical(c *config.Config, r *config.Route) {
	if r.Run != config.RunTurns && r.MaxDailyEvents == 0 {
		return
	}
	kinds := []*config.ObjectKind{addKind(c, config.ObjectKind{Name: defaultKind(r), Wait: defaultLockWait})}
	l.setLockDefaults(r, kinds, false)
	r.Identical = kinds[0]
	r.Identical.Reject = false
}

// kindsOf returns the kinds of object that the route can lock.
func kindsOf(r *config.Route) []*config.ObjectKind {
	kinds := slices.Clip(value(r.Ordering).Kinds)
	if r.Identical != nil {
		kinds = append(kinds, r.Identical)
	}
	return kinds
}

// unverifiedSuffix is added to the name of a kind of object by separateTurns. The names in a
// configuration cannot contain a dot.
const unverifiedSuffix = ".unverified"

// separateTurns gives each route with run: turns its own locks for the kinds of object that a
// verified route also locks. Anyone can send it requests, which must not delay verified events.
func (l *loader) separateTurns(c *config.Config) {
	verified := map[string]string{} // the name of a route, by the name of a kind that it locks
	for _, r := range c.Routes {
		for _, kind := range kindsOf(r) {
			if r.Verifier != nil {
				verified[kind.Name] = r.Name
			}
		}
	}
	for _, r := range c.Routes {
		if r.Run != config.RunTurns {
			continue
		}
		for _, kind := range kindsOf(r) {
			other, shared := verified[kind.Name]
			if !shared {
				continue
			}
			if kind.Name != defaultKind(r) {
				l.warn("routes."+r.Name+".lock", "does not share the lock on %s with route %s, because unverified requests could then block verified ones", kind.Name, other)
			}
			kind.Name += unverifiedSuffix // setLockDefaults has given the route its own copy
			addKind(c, *kind)
		}
	}
}

// dailyEventsConflict explains why the route cannot have max_daily_events. It returns "" if the
// route can.
func dailyEventsConflict(r *config.Route) string {
	switch {
	case r.Verifier != nil:
		return "is only for routes that verify nothing"
	case !r.UsesKeys():
		return "is only for routes with an event key"
	case r.Batches, r.HasSecondaryKey:
		return "cannot be combined with each or secondary_key"
	}
	return ""
}

// checkDailyEvents rejects a route's own max_daily_events if it cannot apply.
func (l *loader) checkDailyEvents(field string, spec routeSpec, r *config.Route) {
	if conflict := dailyEventsConflict(r); conflict != "" && spec.MaxDailyEvents != 0 {
		l.errorf(field+".max_daily_events", "%s; remove it", conflict)
	}
}
