package continuity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"oncegate/lock/document"
)

// A Mode tells how much of a scope's traffic is recorded.
type Mode uint8

// Values of Mode.
const (
	Off      Mode = iota // nothing
	Observed             // some successes
	Enforced             // every attempt
)

// A Scope describes how this replica uses one scope.
type Scope struct {
	// KeyRule is a short fingerprint of the rule that builds event keys. It must not be empty.
	KeyRule string
	Mode    Mode
}

// Scopes contains Scope values by name.
type Scopes map[string]Scope

func (s Scopes) names() []string { return slices.Sorted(maps.Keys(s)) }

// ErrKeyRuleChanged means that a scope's events were recorded under a different key rule.
var ErrKeyRuleChanged = errors.New("key rule has changed")

// A scopeRecord stores a scope's key rule.
type scopeRecord struct {
	KeyRule  string `json:"key_rule"`
	Accepted string `json:"accepted,omitempty"` // a rule that may replace KeyRule
}

const scopePrefix = "scope/"

func (r records) readScopes(ctx context.Context, names ...string) ([]*document.Document[scopeRecord], error) {
	return read[scopeRecord](ctx, r, scopePrefix, names...)
}

// check returns ErrKeyRuleChanged if s uses a key rule that is neither the recorded one nor
// one that an operator has confirmed. It accepts any rule if none is recorded or the scope
// is off.
func (r *scopeRecord) check(name string, s Scope) error {
	if s.Mode == Off || r.KeyRule == "" || s.KeyRule == r.KeyRule || s.KeyRule == r.Accepted {
		return nil
	}
	return fmt.Errorf("scope %s: %w, in the configuration or in the provider's preset, so events that are done or held would run again "+
		"if they were redelivered; go back to the previous rule, or confirm the new one with: oncegate store accept-key '%[1]s' %[3]s",
		name, ErrKeyRuleChanged, s.KeyRule)
}

// update copies s's key rule into r, and reports whether r changed. Call it only if r.check
// has accepted s.
func (r *scopeRecord) update(s Scope) bool {
	if s.Mode == Off || s.KeyRule == r.KeyRule {
		return false
	}
	*r = scopeRecord{KeyRule: s.KeyRule}
	return true
}

// ChangedKeyRules returns, by scope, an ErrKeyRuleChanged for each key rule that needs an
// operator's confirmation. It writes nothing.
func ChangedKeyRules(ctx context.Context, store Store, namespace string, scopes Scopes) (map[string]error, error) {
	names := scopes.names()
	stored, err := records{store, namespace, slowCall}.readScopes(ctx, names...)
	if err != nil {
		return nil, err
	}
	changed := map[string]error{}
	for i, name := range names {
		if err := stored[i].Value.check(name, scopes[name]); err != nil {
			changed[name] = err
		}
	}
	return changed, nil
}

// AcceptKeyRule allows the rule with the given fingerprint to replace the scope's current
// one, once. The current rule stays valid until a replica starts to use the new one. After an
// error from the store, the rule may have been accepted, and the call is safe to repeat.
func AcceptKeyRule(ctx context.Context, store Store, namespace, scope, fingerprint string) error {
	r := records{store, namespace, slowCall}
	return retryConflicts(func() error {
		found, err := r.readScopes(ctx, scope)
		if err != nil {
			return err
		}
		switch d := found[0]; d.Value.KeyRule {
		case "":
			return fmt.Errorf("the store has no key rule for scope %s; check the scope's name", scope)
		case fingerprint:
			return nil
		default:
			d.Value.Accepted = fingerprint
			return write(ctx, r, d)
		}
	})
}
