package configfile

import (
	"testing"
)

func TestKeyRuleFingerprint(t *testing.T) {
	// This hash of Stripe's key rule is saved in users' stores. If a code change altered it,
	// oncegate would report a changed key rule to all of them after an upgrade.
	const stripe = "c53710273fdb"
	for settings, same := range map[string]bool{
		"provider: stripe":                                    true,
		"provider: stripe, mode: observe":                     true,
		"provider: stripe, mode: inbox":                       true,
		"provider: stripe, tags: {a: {json: /a}}":             true,
		"provider: stripe, key: [{json: /type}, {json: /id}]": false,
		"provider: stripe, each: /events":                     false,
		"provider: stripe, on_mismatch: run":                  false,
		"provider: paddle":                                    false,
	} {
		c, err := Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n  a: {path: /a, secrets: whsec_of_these_tests_only, "+settings+"}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.KeyRules()["a"]; (got == stripe) != same {
			t.Errorf("%s: fingerprint %s; should equal %s: %t", settings, got, stripe, same)
		}
	}
}
