package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// TestUnsignedPayments asks of each preset that takes payments whether somebody who
// holds one delivery could make another event of it; then there is a guard, or a
// warning.
func TestUnsignedPayments(t *testing.T) {
	all, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		if !p.Payments || p.Mode != "enforce" || p.Run == "latest" {
			continue
		}
		t.Run("S07 "+p.Name, func(t *testing.T) {
			text := "version: 1\nupstream: http://127.0.0.1:1\nstate_dir: /tmp\npublic_url: https://shop.example\nroutes:\n  a:\n    path: /a\n    provider: " + p.Name + "\n"
			if key, err := signing.NewSecret(p.Verify); err == nil {
				text += fmt.Sprintf("    secrets: %q\n", key)
			} else if needsSecret(p.Verify) || p.Name == "plaid" {
				text += "    secrets: a-secret-that-is-long-enough-for-any\n"
			}
			if len(p.Params) > 0 {
				text += "    params:\n"
				for _, name := range slices.Sorted(maps.Keys(p.Params)) {
					text += fmt.Sprintf("      %s: %q\n", name, p.Params[name].Example)
				}
			}
			c, err := Load(writeConfig(t, text))
			if err != nil {
				t.Fatal(err)
			}
			signed := keySigned(p.Verify, p.KeySpec())
			if p.KeySigned && usesCRC(p.Verify) {
				t.Error("a CRC-32 signs nothing, and the preset says that the key is signed")
			}
			warns := strings.Contains(fmt.Sprint(c.Warnings), "routes.a.provider: the event's ID lies outside")
			if open := !p.KeySigned && len(p.SecondaryKey) == 0; warns != open {
				t.Errorf("warns %t; key signed %t (by its scheme %t), %d parts of a guard", warns, p.KeySigned, signed, len(p.SecondaryKey))
			}
			if !p.KeySigned && len(p.SecondaryKey) == 0 && bodySigned(p.Verify) {
				t.Error("the whole body is signed and the ID is not: the body's digest must be the guard")
			}
		})
	}
}

func usesCRC(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool { return strings.Contains(s.Signed, "{crc32}") || usesCRC(s.Any) })
}

// bodySigned reports whether every way to pass signs the whole body.
func bodySigned(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		if len(s.Any) > 0 {
			return !slices.ContainsFunc(s.Any, func(one verify.Spec) bool { return !bodySigned([]verify.Spec{one}) })
		}
		keyed := s.HMAC != "" || s.Hash != "" || s.Ed25519 || s.ECDSA != "" || s.RSA != ""
		return keyed && (s.Signed == "" || strings.Contains(s.Signed, "{body}"))
	})
}
