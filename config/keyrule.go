package config

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"oncegate/keyextract"
)

// KeyRules returns a fingerprint of the way in which each scope builds its event keys.
// Double-submit routes are left out, because their claims last only seconds.
//
// Stores keep these fingerprints. A release must not change one unless it changes the keys.
func (c *Config) KeyRules() map[string]string {
	rules := map[string][]string{}
	for _, r := range c.RoutesAndQueues() {
		if r.DoubleSubmit == nil {
			rules[r.Scope] = append(rules[r.Scope], r.keyRule())
		}
	}
	for _, s := range c.Claims.Scopes {
		rules[s.Name] = []string{canonicalRule(reflect.ValueOf(s.UniqueBy))}
	}
	fingerprints := map[string]string{}
	for scope, texts := range rules {
		slices.Sort(texts)
		sum := sha256.Sum256([]byte(strings.Join(slices.Compact(texts), "\n")))
		fingerprints[scope] = fmt.Sprintf("%x", sum[:6])
	}
	return fingerprints
}

// generationPrefix starts the constant that a queue's generation adds to its key.
const generationPrefix = "generation-"

// keyRule returns the route's key rule as text. It omits a queue's generation, whose only
// purpose is to run messages again.
func (r *Route) keyRule() string {
	spec := r.keyedBy
	spec.Key = slices.DeleteFunc(slices.Clone(spec.Key), func(s keyextract.Selector) bool {
		return strings.HasPrefix(s.Const, generationPrefix)
	})
	return canonicalRule(reflect.ValueOf(spec))
}

// canonicalRule encodes a part of a key rule. It omits unset fields, so that adding a
// setting changes no fingerprint, and differences that cannot change an existing key.
func canonicalRule(v reflect.Value) string {
	var parts []string
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, canonicalRule(v.Index(i)))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch name, field := v.Type().Field(i).Name, v.Field(i); {
			case field.IsZero(), name == "Optional":
			case name == "Header":
				parts = append(parts, name+strings.ToLower(canonicalRule(field)))
			default:
				parts = append(parts, name+canonicalRule(field))
			}
		}
		slices.Sort(parts)
	default:
		return fmt.Sprintf("%q", fmt.Sprint(v))
	}
	return "(" + strings.Join(parts, ",") + ")"
}
