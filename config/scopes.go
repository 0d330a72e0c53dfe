package config

import (
	"reflect"
	"slices"

	"oncegate/keyextract"
)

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
		if r.OnUnknown != other.OnUnknown || r.MaxUnknownAttempts != other.MaxUnknownAttempts || !reflect.DeepEqual(r.Witness, other.Witness) {
			l.warn(field+"on_unknown", "route %s has the same scope but a different on_unknown, max_unknown_attempts or witness, so the "+
				"result depends on which route receives the retry; use the same settings on both", other.Name)
		}
	}
}

// checkPrefix warns that all paths under a path_prefix share claims, although they may have
// different handlers.
func (l *loader) checkPrefix(field string, spec routeSpec, rules keyextract.Spec, r *Route) {
	if !r.Pattern.Prefix || spec.ScopeShared || runsLatest(spec, r.Preset) || r.Mode != ModeEnforce || slices.ContainsFunc(rules.Key, readsPath) {
		return
	}
	l.warn(field+".path_prefix", "treats all paths below it as one handler, so an event sent to two of them runs only once; if they "+
		"are different handlers, use separate routes or add {path: ^%s/?([^/]+)} to the key, and otherwise "+
		"set scope_shared: true", r.Path)
}

func readsPath(p keyextract.Selector) bool { return p.Path != "" }
