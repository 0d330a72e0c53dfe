package provider

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/keyextract"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// TestForgedKey changes each value of the key in a signed sample. If the signature is still
// valid, the preset must not set key_signed, and the secondary key must not change.
func TestForgedKey(t *testing.T) {
	for _, p := range all(t) {
		if len(p.Key) == 0 || p.Verify == nil {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			f := newFixture(t, p)
			if f.verifier == nil || f.sign == nil {
				return
			}
			d := f.sign(t, f.sample(""), time.Now())
			want, err := f.rules.Extract(keyextract.Parse(d))
			if err != nil {
				t.Fatal(err)
			}
			for _, part := range f.leaves(t) {
				for _, l := range part {
					if !l.settable() || l.JWS != "" { // values inside a JWS are covered by testMutatedBody
						continue
					}
					other := f.alter(t, d, l, json.RawMessage(`"90000001"`))
					other.Arrived = d.Arrived
					if f.verifier.Verify(t.Context(), other) != nil {
						continue
					}
					got, err := f.rules.Extract(keyextract.Parse(other))
					if err != nil || got.Keys[0] == want.Keys[0] {
						continue
					}
					if p.KeySigned {
						t.Errorf("key_signed is true, but the signature is valid for the changed key %s", got.Keys[0])
					}
					if got.SecondaryKey != want.SecondaryKey {
						t.Errorf("the secondary key also changed, to %s", got.SecondaryKey)
					}
				}
			}
		})
	}
}

// If JSON values are signed individually, 1 and "1" have the same signature, so they must
// also have the same key.
func TestRetypedKey(t *testing.T) {
	for _, p := range all(t) {
		if len(p.Key) == 0 || p.Verify == nil || p.Name == "paymob" { // Paymob's key already includes numbers and an unsigned field
			continue
		}
		f := newFixture(t, p)
		if f.verifier == nil || !signsMembers(p.Verify) {
			continue
		}
		for _, l := range slices.Concat(f.leaves(t)...) {
			if l.JSON == "" {
				continue
			}
			d, err := signing.Complete(f.verifier, f.alter(t, f.sample(""), l, json.RawMessage(`"200"`)), now)
			if err != nil || !f.verifies(d) || f.verifies(f.alter(t, d, l, json.RawMessage(`"201"`))) {
				continue // the value cannot be a number, or is not signed
			}
			other := f.alter(t, d, l, json.RawMessage(`200`))
			if f.verifies(other) && f.key(other) != f.key(d) && len(p.SecondaryKey) == 0 {
				t.Errorf("%s: %s runs again as %s", p.Name, f.key(d), f.key(other))
			}
		}
	}
}

func signsMembers(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		return strings.Contains(s.Signed, "{json:") || s.Fields != nil && s.Fields.JSON != "" || signsMembers(s.Any)
	})
}
