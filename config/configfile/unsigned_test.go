package configfile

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

// If a payment provider does not sign its event ID, a captured delivery can be resent as a
// new event. Each such preset must have a secondary key or cause a warning.
func TestUnsignedPayments(t *testing.T) {
	all, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		if !p.Payments || p.Mode != "enforce" || p.Run == "latest" {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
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
				t.Error("the preset sets key_signed, but a CRC-32 does not protect the key")
			}
			warns := strings.Contains(fmt.Sprint(c.Warnings), "does not sign the event ID")
			appVerifies := verify.Unverified(p.Verify) // such as PayPal IPN, which the app sends back to PayPal
			if open := !p.KeySigned && len(p.SecondaryKey) == 0 && !appVerifies; warns != open {
				t.Errorf("warning = %t, but key_signed = %t (from the scheme: %t) and secondary_key has %d selectors", warns, p.KeySigned, signed, len(p.SecondaryKey))
			}
			if !p.KeySigned && len(p.SecondaryKey) == 0 && bodySigned(p.Verify) {
				t.Error("the body is signed but the ID is not, so the preset needs secondary_key: {digest: body}")
			}
		})
	}
}

func usesCRC(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool { return strings.Contains(s.Signed, "{crc32}") || usesCRC(s.Any) })
}

// bodySigned reports whether every request that passes verification has its whole body
// signed.
func bodySigned(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		if len(s.Any) > 0 {
			return !slices.ContainsFunc(s.Any, func(one verify.Spec) bool { return !bodySigned([]verify.Spec{one}) })
		}
		keyed := s.HMAC != "" || s.Hash != "" || s.Ed25519 || s.ECDSA != "" || s.RSA != ""
		return keyed && (s.Signed == "" || strings.Contains(s.Signed, "{body}"))
	})
}
