package doctor

import (
	"context"
	"maps"
	"slices"

	"oncegate/lock/store/continuity"
)

// keyRules reports the key rules that differ from those in the store and are not confirmed.
func (r *Report) keyRules(ctx context.Context, o Options) {
	scopes := o.Config.GuardedScopes()
	changed, err := continuity.ChangedKeyRules(ctx, o.Store, o.Config.Namespace, scopes)
	if err != nil {
		r.add("key rule", "-", Skipped, "cannot read the stored key rules: "+err.Error(), "")
		return
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		if scopes[name].Mode == continuity.Enforced {
			r.add("key rule", name, Error, changed[name].Error(), "until then, a reload is rejected, and after a restart this scope claims no new events")
		} else {
			r.add("key rule", name, Warning, changed[name].Error(), "deliveries still reach the app, but do this before you enforce the route")
		}
	}
}
