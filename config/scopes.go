package config

import (
	"reflect"
	"slices"

	"oncegate/keyextract"
)

// checkScopes refuses routes that share claims and don't say so: what one of them
// ran, the others' handlers never see. It warns of those that would do different
// things with what they share.
func (l *loader) checkScopes(routes []*Route) {
	first := map[string]*Route{} // by scope; the first that is enforced, once there is one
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
					l.fault("routes."+one.Name+".scope", "is that of another route too (%s, %s): an event that one of them ran is a duplicate on the other, whose handler never sees it; give each a scope of its own or, where both lead to one handler, say scope_shared: true on both", other.Name, r.Name)
				}
			}
		} else if r.Mode != other.Mode {
			l.warn(field+"scope", "is that of route %s too; once both are enforced, an event that one of them ran never reaches the other's handler", other.Name)
			if r.Mode == ModeEnforce {
				first[r.Scope] = r
			}
			continue
		}
		l.checkSharedInbox(r, other)
		if r.Provider != other.Provider {
			l.warn(field+"scope", "is that of route %s too, which has another provider: where IDs of the two are equal, the later event is taken for a duplicate and never reaches the app", other.Name)
		}
		if r.Upstream != other.Upstream {
			l.warn(field+"scope", "is that of route %s too, which has another app: an event that came to one of them never reaches the other", other.Name)
		}
		if r.OnUnknown != other.OnUnknown || r.Attempts != other.Attempts || !reflect.DeepEqual(r.Witness, other.Witness) {
			l.warn(field+"on_unknown", "or what belongs to it differs from that of route %s, which shares its claims: whichever of them sees an event next decides whether it runs again; say the same on both", other.Name)
		}
	}
}

// checkPrefix warns of one route that may be several handlers, which share claims as
// routes with one scope do.
func (l *loader) checkPrefix(field string, spec routeSpec, rules keyextract.Spec, r *Route) {
	if !r.Pattern.Prefix || spec.ScopeShared || runsLatest(spec, r.Preset) || r.Mode != ModeEnforce || slices.ContainsFunc(rules.Key, tellsPath) {
		return
	}
	l.warn(field+".path_prefix", "takes all that is below it for one handler: an event that came to one path never reaches another's. Where there are several handlers, put the path into the key, as in {path: ^%s/?([^/]+)}, or make routes of them; where there is one, say scope_shared: true", r.Path)
}

func tellsPath(p keyextract.Part) bool { return p.Path != "" }
