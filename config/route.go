package config

import (
	"regexp"
	"slices"
	"strings"

	"oncegate/keyextract"
	"oncegate/provider"
)

var methodName = regexp.MustCompile(`^[A-Z]{1,32}$`)

func (l *loader) compileRoutes(c *Config) []*Route {
	routes := make([]*Route, 0, len(l.order))
	l.recognized = map[string]bool{}
	for _, name := range l.order {
		spec, ok := l.top.Routes[name]
		if !ok {
			continue // the decoder has already reported an error
		}
		if !routeName.MatchString(name) {
			f := l.locate("routes."+name, "route names must be 1 to 64 letters, digits, - and _")
			f.Field = "routes"
			l.record("routes", f)
			continue
		}
		if l.isUndecodable("routes." + name) {
			continue
		}
		routes = append(routes, l.compileRoute(c, name, spec))
	}
	l.checkPaths(routes)
	l.checkScopes(routes)
	return routes
}

// compileRoute builds a Route from the route's own settings, its preset and the top level,
// in that order of precedence.
func (l *loader) compileRoute(c *Config, name string, spec routeSpec) *Route {
	field := "routes." + name
	l.checkSettings(field+".", onRoute, &spec)
	spec.lock = l.decodeLock(field+".lock", &spec.Lock)
	preset := l.preset(field, spec)
	if spec.takesTurns() {
		l.checkTurns(field, spec)
		preset = turnsPreset(preset)
	}
	r := &Route{Name: name, Scope: name, Preset: preset, Pattern: l.pattern(field, spec), TakesTurns: spec.takesTurns()}
	l.recognized[name] = true // any error in the pattern has been recorded by now
	r.Path = r.Pattern.Path
	r.AlsoPage = l.alsoPage(spec)
	if spec.Provider != nil {
		r.Provider = *spec.Provider
	}
	if spec.Scope != nil {
		r.Scope = *spec.Scope
		if !visible128.MatchString(r.Scope) || strings.Contains(r.Scope, ":") {
			// The app receives "scope:key", which a colon in the scope would make ambiguous.
			l.errorf(field+".scope", "must be 1 to 128 visible ASCII characters without a colon")
		}
	}
	r.Upstream = l.upstreamFor(c, field, spec.Upstream)
	l.checkScript(field+".path", r)
	r.Methods = l.methods(field, spec, preset)
	r.describeSender(value(preset))
	l.setMode(field, spec, preset, r)
	policy := l.mergePolicy(spec.policySpec, presetPolicy(value(preset)))
	r.Policy = policy.Policy
	l.checkNotificationKey(field, spec, r)
	rules := l.compileRules(field, spec, preset, r)
	l.compileVerifier(c, field, spec, preset, rules, r)
	r.completePolicy(spec, policy.Given)
	l.compileSuccess(field+".success", spec.Success, r)
	setPublic(spec, r)
	l.completeDailyEvents(field, spec, r)
	l.setUnknownRules(policy, r, r.Inbox.On)
	l.checkCustomKey(field, rules, r)
	l.checkOneItem(field, rules, r)
	l.checkPrefix(field, spec, r)
	l.checkOneEndpoint(field, spec)
	l.checkOwnQuery(field, r)
	l.compileOrder(c, field, spec, r)
	l.setIdentical(c, r)
	l.compileInbox(field, &spec.inboxSpec, r)
	l.completeOneAtATime(field, &spec.inboxSpec, r)
	l.checkInbox(c, field, &spec.inboxSpec, r)
	l.checkRouteAgent(field, r)
	l.checkRoute(c, field+".", r, policy.Given)
	l.checkRetryWindow(field, r)
	l.checkUntestedSignature(field, spec, r)
	l.checkUnusedSettings(field, spec, r)
	return r
}

// upstreamFor returns the upstream of a route or queue: its own if it has one, and otherwise
// the top-level one.
func (l *loader) upstreamFor(c *Config, field string, own *string) Upstream {
	switch {
	case own != nil:
		return l.upstream(field+".upstream", *own)
	case l.top.Upstream == nil:
		l.errorf("upstream", "is missing; set the app's address, such as upstream: http://127.0.0.1:8000")
	}
	return c.Upstream
}

func (l *loader) methods(field string, spec routeSpec, preset *provider.Preset) []string {
	for i, method := range spec.Methods {
		if !methodName.MatchString(method) || method == "CONNECT" || method == "TRACE" {
			l.errorf(item(field+".methods", i), "must be an uppercase HTTP method other than CONNECT and TRACE")
		}
	}
	switch {
	case spec.Methods != nil && len(spec.Methods) == 0:
		l.errorf(field+".methods", "is empty; list at least one method, or remove it to use the default")
	case spec.Methods != nil:
		return spec.Methods
	case spec.takesTurns():
		return turnsMethods
	case preset != nil && len(preset.Methods) > 0:
		return preset.Methods
	}
	return []string{"POST"}
}

// setPublic sets r.Public, which is true if the route serves the app's own users and
// oncegate does not authenticate them. Anyone could fill the store through such a route, so
// it stores requests only if its own settings require that.
func setPublic(spec routeSpec, r *Route) {
	r.Public = spec.Caller != nil && r.Verifier == nil && !r.Inbox.On
	if r.Public && spec.OnUnknown != UnknownHold && !spec.Given["store_requests"] {
		r.StoreRequests = RecordNone
	}
}

// or returns *p, or otherwise if p is nil.
func or[T any](p *T, otherwise T) T {
	if p != nil {
		return *p
	}
	return otherwise
}

// ModeName returns the route's mode as it is written in the configuration.
func (r *Route) ModeName() string {
	if r.Inbox.On {
		return inboxMode
	}
	return string(r.Mode)
}

func (l *loader) setMode(field string, spec routeSpec, preset *provider.Preset, r *Route) {
	r.Mode = l.mode(field, spec, value(preset))
	if r.Mode == inboxMode {
		r.Mode = ModeEnforce
		r.Inbox.On = !r.TakesTurns
	}
}

// mode returns the route's own mode if it is set, and otherwise the less strict of the
// preset's mode and the top-level mode.
func (l *loader) mode(field string, spec routeSpec, preset provider.Preset) Mode {
	top := Mode(value(l.top.Mode))
	switch {
	case spec.Mode != nil:
		return Mode(*spec.Mode)
	case top != ModeEnforce && top != inboxMode:
		return top
	case preset.Mode == string(ModeObserve):
		l.warn(field+".provider", "defaults to mode: observe (%s); to enforce it anyway, set mode: enforce on the route", preset.ModeReason)
		return ModeObserve
	}
	return top
}

// checkScopes rejects routes that share a scope without scope_shared, because each event
// would reach only one of their handlers. It warns if routes with a shared scope have
// different settings.
func (l *loader) checkScopes(routes []*Route) {
	// The first route of each scope, preferring enforced routes.
	first := map[string]*Route{}
	for _, r := range routes {
		if r.Mode == ModeOff {
			continue
		}
		other, shared := first[r.Scope]
		if !shared {
			first[r.Scope] = r
			continue
		}
		field := "routes." + r.Name + "."
		if r.Mode == ModeEnforce && other.Mode == ModeEnforce {
			for _, one := range []*Route{other, r} {
				if !l.top.Routes[one.Name].ScopeShared {
					l.errorf("routes."+one.Name+".scope", "is shared by routes %s and %s, so an event that ran on one would be skipped on the other; use "+
						"separate scopes, or set scope_shared: true on both if they have the same handler", other.Name, r.Name)
				}
			}
		} else if r.Mode != other.Mode {
			l.warn(field+"scope", "is shared with route %s; once both are enforced, an event that ran on one will be skipped on the other", other.Name)
			if r.Mode == ModeEnforce {
				first[r.Scope] = r
			}
			continue
		}
		l.checkSharedInbox(r, other)
		if r.Provider != other.Provider {
			l.warn(field+"scope", "is shared with route %s, which has another provider; if both providers use the "+
				"same event ID, the later event is skipped as a duplicate", other.Name)
		}
		if r.Upstream != other.Upstream {
			l.warn(field+"scope", "is shared with route %s, which has another upstream; each event will reach only one of the two apps", other.Name)
		}
		limitsDiffer := r.Inbox.On == other.Inbox.On && r.MaxUnknownAttempts != other.MaxUnknownAttempts
		if r.OnUnknown != other.OnUnknown || limitsDiffer {
			l.warn(field+"on_unknown", "route %s has the same scope but a different on_unknown or max_unknown_attempts, so the "+
				"result depends on which route receives the retry; use the same settings on both", other.Name)
		}
	}
}

// checkPrefix warns that all paths under a path_prefix share claims, although they may have
// different handlers.
func (l *loader) checkPrefix(field string, spec routeSpec, r *Route) {
	if !r.Pattern.Prefix || spec.ScopeShared || runsLatest(spec, r.Preset) || r.Mode != ModeEnforce || slices.ContainsFunc(r.keyedBy.Key, readsPath) {
		return
	}
	l.warn(field+".path_prefix", "treats all paths below it as one handler, so an event sent to two of them runs only once; if they "+
		"are different handlers, use separate routes or add {path: ^%s/?([^/]+)} to the key, and otherwise "+
		"set scope_shared: true", r.Path)
}

func readsPath(p keyextract.Selector) bool { return p.Path != "" }
