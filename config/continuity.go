package config

import "oncegate/lock/continuity"

// GuardedScopes returns each scope's key rule, and the strictest mode of its routes.
func (c *Config) GuardedScopes() continuity.Scopes {
	modes := map[string]continuity.Mode{}
	for _, r := range c.RoutesAndQueues() {
		switch {
		case r.Enforced():
			modes[r.Scope] = continuity.Enforced
		case r.Handling == HandleObserve && r.Verifier != nil && r.Rules != nil && len(r.Rules.KeyNames()) > 0:
			modes[r.Scope] = max(modes[r.Scope], continuity.Observed)
		}
	}
	for _, scope := range c.Claims.Scopes {
		modes[scope.Name] = continuity.Enforced
	}
	scopes := continuity.Scopes{}
	for name, rule := range c.KeyRules() {
		scopes[name] = continuity.Scope{KeyRule: rule, Mode: modes[name]}
	}
	return scopes
}
