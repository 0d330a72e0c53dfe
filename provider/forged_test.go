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

// TestForgedKey changes each part of each preset's key in a signed sample: where the
// signature still holds, the preset must not say that the key is signed, and what
// its guard holds must be the same.
func TestForgedKey(t *testing.T) {
	for _, p := range all(t) {
		if len(p.Key) == 0 || p.Verify == nil {
			continue
		}
		t.Run("S07 "+p.Name, func(t *testing.T) {
			b := newRig(t, p)
			if b.verifier == nil || b.sign == nil {
				return
			}
			d := b.sign(t, b.sample(""), time.Now())
			want, err := b.rules.Extract(keyextract.Parse(d))
			if err != nil {
				t.Fatal(err)
			}
			for _, part := range b.leaves(t) {
				for _, l := range part {
					if !l.settable() || l.JWS != "" { // within a token: see testMutatedBody
						continue
					}
					other := b.alter(t, d, l, json.RawMessage(`"90000001"`))
					other.Arrived = d.Arrived
					if b.verifier.Verify(t.Context(), other) != nil {
						continue
					}
					got, err := b.rules.Extract(keyextract.Parse(other))
					if err != nil || got.Keys[0] == want.Keys[0] {
						continue
					}
					if p.KeySigned {
						t.Errorf("the signature holds over another key: %s", got.Keys[0])
					}
					if got.Guard != want.Guard {
						t.Errorf("the guard is another too: %s", got.Guard)
					}
				}
			}
		})
	}
}

// TestRetypedKey: a signature over members does not tell 1 from "1", so the key must
// not either.
func TestRetypedKey(t *testing.T) {
	for _, p := range all(t) {
		if len(p.Key) == 0 || p.Verify == nil || p.Name == "paymob" { // whose keys hold numbers, and what is not signed
			continue
		}
		b := newRig(t, p)
		if b.verifier == nil || !signsMembers(p.Verify) {
			continue
		}
		for _, l := range slices.Concat(b.leaves(t)...) {
			if l.JSON == "" {
				continue
			}
			d, err := signing.Complete(b.verifier, b.alter(t, b.sample(""), l, json.RawMessage(`"200"`)), now)
			if err != nil || !b.genuine(d) || b.genuine(b.alter(t, d, l, json.RawMessage(`"201"`))) {
				continue // it can't be a number, or is not signed
			}
			other := b.alter(t, d, l, json.RawMessage(`200`))
			if b.genuine(other) && b.key(other) != b.key(d) && len(p.Guard) == 0 {
				t.Errorf("S05 %s: %s runs again as %s", p.Name, b.key(d), b.key(other))
			}
		}
	}
}

func signsMembers(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		return strings.Contains(s.Signed, "{json:") || s.Fields != nil && s.Fields.JSON != "" || signsMembers(s.Any)
	})
}
