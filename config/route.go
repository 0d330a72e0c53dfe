package config

import (
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/provider"
)

var methodName = regexp.MustCompile(`^[A-Z]{1,32}$`)

const (
	// defaultWait is for senders whose timeout is not known: 80 % of 5s, which
	// is the shortest of the known ones.
	defaultWait            = 4 * time.Second
	defaultUpstreamTimeout = 120 * time.Second
)

func (l *loader) compileRoutes(c *Config) []*Route {
	routes := make([]*Route, 0, len(l.order))
	for _, name := range l.order {
		spec, ok := l.top.Routes[name]
		if !ok {
			continue // its key has a fault already
		}
		if !routeName.MatchString(name) {
			f := l.locate("routes."+name, "has a route whose name is not 1 to 64 letters, digits, - and _")
			f.Field = "routes"
			l.faults = append(l.faults, f)
			continue
		}
		if l.misread("routes." + name) {
			continue
		}
		r := l.compileRoute(c, name, spec)
		r.DashboardURL = l.dashboardURL(r, spec.DashboardURL)
		routes = append(routes, r)
	}
	l.checkPaths(routes)
	l.checkScopes(routes)
	return routes
}

// compileRoute makes one route of what the route, its preset and the top level
// say, in this order.
func (l *loader) compileRoute(c *Config, name string, spec routeSpec) *Route {
	field := "routes." + name
	l.checkPolicy(field+".", spec.policy)
	preset := l.preset(field, spec)
	r := &Route{Name: name, Scope: name, Preset: preset, Pattern: l.pattern(field, spec)}
	r.Path = r.Pattern.Path
	if spec.Provider != nil {
		r.Provider = *spec.Provider
	}
	if spec.Scope != nil {
		r.Scope = *spec.Scope
		if !visible128.MatchString(r.Scope) || strings.Contains(r.Scope, ":") {
			// The app is told scope:key, which must name one event.
			l.fault(field+".scope", "must be 1 to 128 characters of visible ASCII without a colon")
		}
	}
	r.Upstream = l.ownUpstream(c, field, spec.Upstream)
	l.checkScript(field+".path", r)
	r.Methods = l.methods(field, spec, preset)
	r.Statuses = l.statuses(field, spec, preset)
	setTraits(spec, preset, r)
	l.setMode(field, spec, preset, r)
	stated := l.policyOf(spec, preset)
	rules := l.compileRules(field, spec, preset, stated, r)
	l.compileVerifier(c, field, spec, preset, rules, r)
	l.setPolicies(field, spec, preset, stated, r)
	l.compileDoubleSubmit(field, spec, preset, rules, r)
	setPublic(spec, r)
	l.completeWhenVerified(field, spec, r)
	l.checkHandmadeKey(field, rules, r)
	l.checkOneItem(field, rules, r)
	l.checkPrefix(field, spec, rules, r)
	l.compileWitness(field, spec, r)
	l.compileOrder(c, field, spec, rules.Tags, r)
	l.compileInbox(field, &spec.inboxSpec, r)
	l.checkInbox(c, field, &spec.inboxSpec, r)
	l.checkRoute(c, field+".", r, stated)
	return r
}

// ownUpstream is the app of a route or a queue.
func (l *loader) ownUpstream(c *Config, field string, own *string) Upstream {
	switch {
	case own != nil:
		return l.upstream(field+".upstream", *own)
	case l.top.Upstream == nil:
		l.fault("upstream", "is missing: say where the app is, as in upstream: http://127.0.0.1:8000")
	}
	return c.Upstream
}

func (l *loader) methods(field string, spec routeSpec, preset *provider.Preset) []string {
	for i, method := range spec.Methods {
		if !methodName.MatchString(method) || method == "CONNECT" || method == "TRACE" {
			l.fault(item(field+".methods", i), "must be a method in capitals that can carry an event, as POST is")
		}
	}
	switch {
	case spec.Methods != nil && len(spec.Methods) == 0:
		l.fault(field+".methods", "is empty: no delivery would be taken; remove it for POST")
	case spec.Methods != nil:
		return spec.Methods
	case preset != nil && len(preset.Methods) > 0:
		return preset.Methods
	}
	return []string{"POST"}
}

func (l *loader) statuses(field string, spec routeSpec, preset *provider.Preset) map[string]int {
	statuses := map[string]int{}
	if preset != nil {
		maps.Copy(statuses, preset.Statuses)
	}
	for _, word := range slices.Sorted(maps.Keys(spec.Statuses)) {
		status, at := spec.Statuses[word], field+".statuses"
		if routeName.MatchString(word) {
			at += "." + word
		}
		switch {
		case !slices.Contains(provider.StatusWords(), word):
			l.fault(at, "is no refusal's result word; there are %s", strings.Join(provider.StatusWords(), ", "))
		case status < 400 || status > 599:
			l.fault(at, "must be between 400 and 599: a refusal must not look like a success")
		}
		statuses[word] = status
	}
	return statuses
}

// policyOf takes each policy from the route, else from the preset, else from the
// top level. What is nil was said nowhere.
func (l *loader) policyOf(spec routeSpec, preset *provider.Preset) policy {
	p := spec.policy
	if preset != nil {
		of := presetPolicy(preset)
		fill(&p, &of)
	}
	fill(&p, &l.top.policy)
	return p
}

// setPolicies sets the route's policies to what was said, else to what follows
// from the rest of the route.
func (l *loader) setPolicies(field string, spec routeSpec, preset *provider.Preset, p policy, r *Route) {
	if preset != nil {
		r.SenderTimeout, r.RetriesFor, r.NeverRetries = preset.SenderTimeout, preset.Retries.For, preset.Retries.Never
	}
	if spec.SenderTimeout != nil {
		r.SenderTimeout = *spec.SenderTimeout
		between(l, field+".sender_timeout", spec.SenderTimeout, 0, 10*time.Minute)
	}
	if spec.RetriesFor != nil {
		r.RetriesFor, r.NeverRetries = *spec.RetriesFor, *spec.RetriesFor == 0
		between(l, field+".retry_window", spec.RetriesFor, 0, 3650*day)
	}
	impatient := "refuse"
	if r.NeverRetries && !r.Inbox.On {
		impatient = "forward"
	}
	l.setMismatch(spec, preset, p, r)
	r.OnMissingKey, r.OnUnknown, r.Record = Fallback(value(p.OnMissingKey)), UnknownPolicy(value(p.OnUnknown)), RecordPolicy(value(p.Record))
	r.OnStoreOutage, r.OnOverload = Fallback(or(p.OnStoreOutage, impatient)), Fallback(or(p.OnOverload, impatient))
	r.Attempts, r.Redact = value(p.Attempts), slices.Concat(p.Redact, r.Redact, r.Verifier.Credentials())
	for _, name := range p.ReplayHeaders {
		r.ReplayHeaders = append(r.ReplayHeaders, textproto.CanonicalMIMEHeaderKey(name))
	}
	r.UnknownStatuses, _ = parseStatuses(p.UnknownStatuses)
	r.Wait = or(p.Wait, defaultWait)
	if p.Wait == nil && r.SenderTimeout > 0 {
		r.Wait = r.SenderTimeout * 8 / 10
	}
	r.Lease, r.AppLimit, r.Retention = value(p.Lease), value(p.AppLimit), value(p.Retention)
	r.UpstreamTimeout = or(p.UpstreamTimeout, r.AppLimit)
	if r.UpstreamTimeout == 0 {
		r.UpstreamTimeout = defaultUpstreamTimeout
	}
	r.MaxBody, r.MaxAnswer = int64(value(p.MaxBody)), int64(value(p.MaxAnswer))
	if (r.OnUnknown == UnknownHold || r.OnUnknown == UnknownWitness) && r.Record == RecordNone {
		r.Record = RecordUnsettled
	}
}

// setPublic has a route on which anybody can make claims keep requests only where it asks for that
// itself: what the top level keeps is meant for webhooks.
func setPublic(spec routeSpec, r *Route) {
	r.Public = r.DoubleSubmit != nil || spec.Caller != nil && r.Verifier == nil && !r.Inbox.On
	if r.Public && spec.Record == nil && r.OnUnknown != UnknownWitness && value(spec.OnUnknown) != "hold" {
		r.Record = RecordNone
	}
}

// or is what p points to, or what holds where nothing was said.
func or[T any](p *T, otherwise T) T {
	if p != nil {
		return *p
	}
	return otherwise
}

// presetPolicy is what a preset says about policies. Its mode is not among
// them: see mode.
func presetPolicy(preset *provider.Preset) (p policy) {
	for _, word := range []struct {
		into **string
		text string
	}{
		{&p.OnMissingKey, preset.OnMissingKey}, {&p.OnMismatch, preset.OnMismatch}, {&p.OnStoreOutage, preset.OnStoreOutage},
		{&p.OnOverload, preset.OnOverload}, {&p.OnUnknown, preset.OnUnknown},
	} {
		if word.text != "" {
			*word.into = &word.text
		}
	}
	p.ReplayHeaders, p.UnknownStatuses = preset.ReplayHeaders, preset.UnknownStatuses
	if preset.MaxBody > 0 {
		p.MaxBody = &preset.MaxBody
	}
	return p
}
