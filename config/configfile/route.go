package configfile

import (
	"regexp"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
)

var methodName = regexp.MustCompile(`^[A-Z]{1,32}$`)

func (l *loader) compileRoutes(c *config.Config) []*config.Route {
	routes := make([]*config.Route, 0, len(l.order))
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
func (l *loader) compileRoute(c *config.Config, name string, spec routeSpec) *config.Route {
	field := "routes." + name
	l.checkSettings(field+".", onRoute, &spec)
	l.oneOf(field+".run", spec.Run, "each", "latest", runTurns)
	spec.lock = l.decodeLock(field+".lock", &spec.Lock)
	preset := l.preset(field, spec)

	// These conflicts come first, because they would otherwise be reported as other errors.
	l.checkTurns(field, spec)
	l.checkNotificationKey(field, spec, value(preset))

	r := &config.Route{Name: name, Provider: value(spec.Provider), Preset: preset}
	l.resolveRoute(c, field, spec, r)
	l.checkRoute(c, field, spec, r)
	return r
}

// resolveRoute gives the other fields of r their final values. It reports the settings that it
// cannot compile, and leaves conflicts between settings to checkRoute. Each paragraph uses only
// the fields that the paragraphs before it have set.
func (l *loader) resolveRoute(c *config.Config, field string, spec routeSpec, r *config.Route) {
	// What happens to the requests.
	r.Run = runOf(spec, r.Preset)
	if r.Run == config.RunTurns {
		r.Preset = turnsPreset(r.Preset)
	}
	preset := value(r.Preset)
	r.Handling = handlingOf(l.mode(field, spec, preset), r.Run)

	// Which requests belong to the route, and where they go.
	r.Pattern = l.pattern(field, spec)
	l.recognized[r.Name] = true // any error in the pattern has been recorded by now
	r.Path = r.Pattern.Path
	r.AlsoPage = l.alsoPage(spec)
	r.Methods = l.methods(field, spec, r.Preset)
	r.Scope = l.scope(field, r.Name, spec)
	r.ScopeShared = spec.ScopeShared
	r.Upstream = l.upstreamFor(c, field, spec.Upstream)

	// What the route inherits.
	describeSender(r, preset)
	policy := l.mergePolicy(spec.policySpec, presetPolicy(preset))
	r.Policy = policy.Policy
	r.PolicyGiven = policy.Given

	// The event key, and the signature, which may cover it.
	l.compileRules(field, spec, r.Preset, r)
	l.compileVerifier(c, field, spec, r.Preset, r)

	// The policies whose defaults depend on the key and the signature.
	completePolicy(r, spec)
	setPublic(r, spec)
	if dailyEventsConflict(r) != "" {
		r.MaxDailyEvents = 0 // it may come from the preset
	}

	// What the app's responses mean.
	l.compileSuccess(field+".success", spec.Success, r)
	l.setUnknownRules(policy, r)

	// The object locks.
	l.compileOrder(c, field, spec, r)
	l.setIdentical(c, r)

	// The inbox, whose workers take those locks.
	l.compileInbox(c, field, &spec.inboxSpec, r)
}

// checkRoute reports the settings of a resolved route that conflict or are risky. It does not
// change r. A setting keeps only its first error, so the order decides nothing else.
func (l *loader) checkRoute(c *config.Config, field string, spec routeSpec, r *config.Route) {
	l.checkDigestHasBody(field, spec, r)
	l.checkScript(field+".path", r)
	l.checkPrefix(field, r)
	l.checkOwnQuery(field, r)
	l.checkOneEndpoint(field, spec)

	l.checkLatest(field, spec, r)
	l.checkCustomKey(field, r)
	l.checkCaller(field, spec, r)
	l.checkOneItem(field, r)
	l.checkBatch(field, r)
	l.checkUnverified(field, spec, r)
	l.checkDailyEvents(field, spec, r)

	l.checkOneAtATime(field, &spec.inboxSpec, r)
	l.checkInbox(c, field, &spec.inboxSpec, r)
	l.checkRouteAgent(field, r)

	l.checkPolicy(c, field+".", r)
	l.checkRetryWindow(field, r)
	l.checkUntestedSignature(field, spec, r)
	l.checkUnusedSettings(field, spec, r)
}

// scope returns a route's scope, which defaults to its name.
func (l *loader) scope(field, name string, spec routeSpec) string {
	if spec.Scope == nil {
		return name
	}
	// The app receives "scope:key", which a colon in the scope would make ambiguous.
	if !visible128.MatchString(*spec.Scope) || strings.Contains(*spec.Scope, ":") {
		l.errorf(field+".scope", "must be 1 to 128 visible ASCII characters without a colon")
	}
	return *spec.Scope
}

// upstreamFor returns the upstream of a route or queue: its own if it has one, and otherwise
// the top-level one.
func (l *loader) upstreamFor(c *config.Config, field string, own *string) config.Upstream {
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
func setPublic(r *config.Route, spec routeSpec) {
	r.Public = spec.Caller != nil && r.Verifier == nil && r.Handling != config.HandleInbox
	if r.Public && spec.OnUnknown != config.UnknownHold && !spec.Given["store_requests"] {
		r.StoreRequests = config.RecordNone
	}
}

// or returns *p, or otherwise if p is nil.
func or[T any](p *T, otherwise T) T {
	if p != nil {
		return *p
	}
	return otherwise
}

// checkScopes rejects routes that share a scope without scope_shared, because each event
// would reach only one of their handlers. It warns if routes with a shared scope have
// different settings.
func (l *loader) checkScopes(routes []*config.Route) {
	// The first route of each scope, preferring enforced routes.
	first := map[string]*config.Route{}
	for _, r := range routes {
		if r.Handling == config.HandleOff {
			continue
		}
		other, shared := first[r.Scope]
		if !shared {
			first[r.Scope] = r
			continue
		}
		field := "routes." + r.Name + "."
		if r.Enforced() && other.Enforced() {
			for _, one := range []*config.Route{other, r} {
				if !one.ScopeShared {
					l.errorf("routes."+one.Name+".scope", "is shared by routes %s and %s, so an event that ran on one would be skipped on the other; use "+
						"separate scopes, or set scope_shared: true on both if they have the same handler", other.Name, r.Name)
				}
			}
		} else if r.Mode() != other.Mode() {
			l.warn(field+"scope", "is shared with route %s; once both are enforced, an event that ran on one will be skipped on the other", other.Name)
			if r.Enforced() {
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
		sameDefault := (r.Handling == config.HandleInbox) == (other.Handling == config.HandleInbox)
		limitsDiffer := sameDefault && r.MaxUnknownAttempts != other.MaxUnknownAttempts
		if r.OnUnknown != other.OnUnknown || limitsDiffer {
			l.warn(field+"on_unknown", "route %s has the same scope but a different on_unknown or max_unknown_attempts, so the "+
				"result depends on which route receives the retry; use the same settings on both", other.Name)
		}
	}
}

// checkPrefix warns that all paths under a path_prefix share claims, although they may have
// different handlers.
func (l *loader) checkPrefix(field string, r *config.Route) {
	if !r.Pattern.Prefix || r.ScopeShared || !r.UsesKeys() || !r.Claims() || slices.ContainsFunc(r.KeyedBy.Key, readsPath) {
		return
	}
	l.warn(field+".path_prefix", "treats all paths below it as one handler, so an event sent to two of them runs only once; if they "+
		"are different handlers or tenants, give each its own route or use run: turns, and otherwise set scope_shared: true")
}

func readsPath(s keyextract.Selector) bool { return s.Path != "" }
